# SPDX-License-Identifier: GPL-2.0-or-later
---
- name: Install, change or remove the service
  vars:
    __ringfence_on: "{{ __ringfence_service.copy_from | default(inventory_hostname) }}"
    __ringfence_is_absent: "{{ __ringfence_service.state | default('present') == 'absent' }}"
    __ringfence_options: >-
      {{ __ringfence_service | dict2items
         | selectattr('key', 'in', ['volume', 'vg', 'mkfs', 'mount_options', 'interface', 'gateway', 'failover', 'stop_timeout']) }}
    __ringfence_argv: >-
      {{ ['setup'] + (['--remove'] if __ringfence_is_absent else
           __ringfence_options | map(attribute='key') | map('replace', '_', '-') | map('regex_replace', '^', '--')
             | zip(__ringfence_options | map(attribute='value') | map('string')) | flatten
           + ['--mount'] | product(__ringfence_service.mounts | default([])) | flatten
           + ['--address'] | product(__ringfence_service.addresses | default([])) | flatten
           + ['--unit'] | product(__ringfence_service.units | default([])) | flatten
           + (['--replace-local'] if __ringfence_service.replace_local | default(false) | bool else [])
           + (['--copy'] if __ringfence_service.copy_from is defined else []))
         + (['--restart'] if ringfence_restart_services | bool else [])
         + ['--', 'service', __ringfence_service.name | string] }}
  block:
    - name: Run setup
      ansible.builtin.include_tasks: command.yml
      vars:
        # The status 105 means that there is no service to remove.
        __ringfence_is_tolerated: "{{ __ringfence_is_absent and __ringfence_message.status == 105 }}"

    # Otherwise the next run would add them to the service, and report a change.
    - name: Record the owners of the files that the service has created
      ansible.builtin.include_tasks: command.yml
      when: not __ringfence_is_absent and not ansible_check_mode and (__ringfence_message.output | from_json).changed
