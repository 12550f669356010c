# SPDX-License-Identifier: GPL-2.0-or-later
---
- name: Prepare the hosts and run the commands
  any_errors_fatal: true
  block:
    - name: Check that the play has all hosts
      ansible.builtin.assert:
        that: ansible_play_batch | sort == __ringfence_hosts | sort
        fail_msg: The role needs all hosts at once. Check that each host is reachable, and omit `serial`.
        quiet: true

    - name: Install the packages
      ansible.builtin.import_tasks: packages.yml
      when: ringfence_cluster_present | bool

    - name: Examine the hosts
      ansible.builtin.import_tasks: probe.yml

    - name: Describe the hosts
      ansible.builtin.set_fact:
        __ringfence_host:
          name: "{{ __ringfence_probe.stdout_lines[0] }}"
          is_member: "{{ __ringfence_probe.stdout_lines[1] == 'member' }}"
          has_program: "{{ __ringfence_probe.stdout_lines[2] != 'none' }}"
          run_id: "{{ __ringfence_probe.stdout_lines[3] }}"
          drain: "{{ __ringfence_probe.stdout_lines[4] | default('') }}"
          address: "{{ ringfence_address | default('') }}"
          is_drained: "{{ ringfence_drained | default('') }}"

    - name: Open the firewall
      ansible.builtin.import_tasks: firewall.yml
      when: ringfence_manage_firewall | bool and ringfence_cluster_present | bool

    - name: Run the commands
      ansible.builtin.import_tasks: round.yml

    - name: Continue the commands
      ansible.builtin.include_tasks: relay.yml
      when: not __ringfence_report

    - name: Show the results of the commands and of the array test
      ansible.builtin.debug:
        msg: "{{ __ringfence_report.lines }}"
      changed_when: __ringfence_report.has_changed
      failed_when: __ringfence_report.has_failed
      when: inventory_hostname == __ringfence_hosts[0]

    - name: Close the firewall
      ansible.builtin.include_tasks: firewall.yml
      when: ringfence_manage_firewall | bool and not ringfence_cluster_present | bool
