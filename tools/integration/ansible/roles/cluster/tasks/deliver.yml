# SPDX-License-Identifier: GPL-2.0-or-later
---
- name: Deliver a message, which may contain the cluster key
  when: __ringfence_message.host is defined
  vars:
    __ringfence_to: "{{ __ringfence_host_of[__ringfence_message.host | default('') | lower] | default('') }}"
    __ringfence_newline: "\n"
  block:
    - name: Pass the message to its host
      ansible.builtin.command:
        argv: [ringfence, --relay]
        stdin: "{{ __ringfence_message | to_json }}"
      delegate_to: "{{ __ringfence_to or inventory_hostname }}"
      when: __ringfence_to != ''
      register: __ringfence_delivery
      check_mode: false
      changed_when: false
      failed_when: false
      ignore_unreachable: true
      any_errors_fatal: false
      no_log: true

    # If a step is undeliverable, its sender can still undo its changes.
    - name: Take the next message
      ansible.builtin.set_fact:
        __ringfence_message: >-
          {{ __ringfence_delivery.stdout | from_json if __ringfence_delivery.rc | default(1) == 0 else
             {'status': 255, 'output': '', 'errors':
               (__ringfence_delivery.stderr | default('', true) or
                'Host ' ~ __ringfence_message.host ~ ' is unreachable, lacks ringfence, or is not in the play.')
               ~ __ringfence_newline}
             | combine({'host': __ringfence_message.sender, 'session': __ringfence_message.session}
                       if __ringfence_message.sender is defined else {}) }}
      no_log: true
