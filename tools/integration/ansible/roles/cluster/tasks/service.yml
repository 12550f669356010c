# SPDX-License-Identifier: GPL-2.0-or-later
---
- name: Install, change or remove the service
  vars:
    __ringfence_on: "{{ __ringfence_service.copy_from | default(inventory_hostname) }}"
    __ringfence_target: "ringfence-{{ __ringfence_service.name }}.target"
    __ringfence_is_absent: "{{ __ringfence_service.state | default('present') == 'absent' }}"
    __ringfence_is_blocked: >-
      {{ ringfence_restart_services | bool and __ringfence_message.status == 1
         and 'Cannot change the systemd unit' in __ringfence_message.errors
         and 'outside the control' not in __ringfence_message.errors }}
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
           + (['--copy'] if __ringfence_service.copy_from is defined else []))
         + ['--', 'service', __ringfence_service.name | string] }}
  block:
    - name: Run setup
      ansible.builtin.include_tasks: command.yml
      vars:
        # The status 105 means that there is no service to remove.
        __ringfence_is_tolerated: "{{ __ringfence_is_blocked or __ringfence_is_absent and __ringfence_message.status == 105 }}"

    - name: Keep the result, which the second attempt replaces
      ansible.builtin.set_fact:
        __ringfence_needs_stop: "{{ __ringfence_is_blocked }}"
        __ringfence_has_changed: "{{ __ringfence_is_blocked or (__ringfence_message.output | from_json).changed }}"

    - name: Restart the service for the change
      when: __ringfence_needs_stop
      block:
        - name: Find the host that runs the service
          ansible.builtin.systemd:
            name: "{{ __ringfence_target }}"
          delegate_to: "{{ item }}"
          loop: "{{ __ringfence_hosts }}"
          register: __ringfence_units

        - name: Stop the service
          ansible.builtin.systemd:
            name: "{{ __ringfence_target }}"
            state: stopped
          delegate_to: "{{ item }}"
          loop: "{{ __ringfence_units.results | selectattr('status.ActiveState', 'eq', 'active') | map(attribute='item') | list }}"
          register: __ringfence_stopped

        - name: Run setup again
          ansible.builtin.include_tasks: command.yml
          when: not (ansible_check_mode and __ringfence_stopped is changed)
      rescue:
        - name: Start the service again
          ansible.builtin.systemd:
            name: "{{ __ringfence_target }}"
            state: started
          delegate_to: "{{ item }}"
          loop: "{{ __ringfence_stopped.results | default([]) | map(attribute='item') | list }}"

        - name: Report the failure
          ansible.builtin.fail:
            msg: "Service {{ __ringfence_service.name }} could not be changed. Correct the error above."

    # Otherwise the next run would add them to the service, and report a change.
    - name: Record the owners of the files that the service has created
      ansible.builtin.include_tasks: command.yml
      when: __ringfence_has_changed and not __ringfence_is_absent and not ansible_check_mode
