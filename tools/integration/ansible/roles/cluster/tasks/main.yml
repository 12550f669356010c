# SPDX-License-Identifier: GPL-2.0-or-later
---
- name: Prepare the hosts and run the commands
  any_errors_fatal: true
  block:
    - name: Gather the host names
      ansible.builtin.setup:
        gather_subset: [min]
      when: ansible_facts.nodename is not defined or ansible_facts.pkg_mgr is not defined

    - name: Check that the play has all hosts
      ansible.builtin.assert:
        that: ansible_play_batch | sort == __ringfence_hosts | sort
        fail_msg: The role needs all hosts at once. Check that each host is reachable, and omit `serial`.
        quiet: true

    - name: Install the packages
      ansible.builtin.include_tasks: packages.yml
      when: ringfence_cluster_present | bool

    - name: Find the members
      ansible.builtin.stat:
        path: /etc/ringfence/ringfence.conf
        get_checksum: false
        get_mime: false
      register: __ringfence_config

    - name: Find the command, which check mode does not install
      ansible.builtin.command: sh -c 'command -v ringfence'
      register: __ringfence_program
      check_mode: false
      changed_when: false
      failed_when: false

    - name: Open the firewall
      ansible.builtin.include_tasks: firewall.yml
      when: ringfence_manage_firewall | bool and ringfence_cluster_present | bool

    - name: Create or extend the cluster
      ansible.builtin.include_tasks: cluster.yml
      when: ringfence_cluster_present | bool and inventory_hostname == __ringfence_first

    - name: Remove the cluster
      ansible.builtin.include_tasks: command.yml
      vars:
        __ringfence_argv: [remove, --yes, --, "{{ ringfence_cluster_name }}"]
      when: not ringfence_cluster_present | bool and [inventory_hostname] == __ringfence_members[:1]

    - name: Close the firewall
      ansible.builtin.include_tasks: firewall.yml
      when: ringfence_manage_firewall | bool and not ringfence_cluster_present | bool
