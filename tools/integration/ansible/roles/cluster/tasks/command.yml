# SPDX-License-Identifier: GPL-2.0-or-later
# Runs ringfence with the arguments __ringfence_argv on the host __ringfence_on, which is by default this host. The
# command decides which steps run on which hosts. This role only carries the messages of `ringfence --relay`.
---
- name: Run a command
  vars:
    __ringfence_origin: "{{ __ringfence_on | default(inventory_hostname) }}"
    __ringfence_title: "ringfence {{ __ringfence_argv | first }} on {{ __ringfence_origin }}"
    # A dry run of setup succeeds even if the service is invalid.
    __ringfence_check: "{{ [] if not ansible_check_mode else ['--check'] if __ringfence_argv | first == 'setup' else ['--dry-run'] }}"
  block:
    - name: Begin {{ __ringfence_title }}
      ansible.builtin.set_fact:
        __ringfence_message: "{{ __ringfence_prediction if __ringfence_is_missing else __ringfence_step }}"
      vars:
        __ringfence_is_missing: "{{ ansible_check_mode and hostvars[__ringfence_origin].__ringfence_program.rc != 0 }}"
        __ringfence_prediction: {status: 0, output: "", errors: The command is not installed yet.}
        __ringfence_step:
          host: "{{ __ringfence_name_of[__ringfence_origin] }}"
          argv: "{{ ['ringfence', '--json'] + __ringfence_argv[:1] + __ringfence_check + __ringfence_argv[1:] }}"

    - name: Carry the messages
      ansible.builtin.include_tasks: relay.yml
      when: __ringfence_message.host is defined

    # The last message has no host. Unlike the others, it never contains the key.
    - name: Finish {{ __ringfence_title }}
      ansible.builtin.debug:
        msg: "{{ __ringfence_message.errors.splitlines() }}"
      changed_when: not __ringfence_message.output or (__ringfence_message.output | from_json).changed
      failed_when: __ringfence_message.status != 0 and not __ringfence_is_tolerated | default(false)
