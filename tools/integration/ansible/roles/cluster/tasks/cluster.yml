# SPDX-License-Identifier: GPL-2.0-or-later
---
- name: Check the variables
  ansible.builtin.assert:
    that: __ringfence_sections | length > 0
    fail_msg: Define ringfence_volumes or ringfence_pools.
    quiet: true

- name: Check the hosts
  ansible.builtin.assert:
    that: __ringfence_members | length > 0 or __ringfence_hosts | length > 1
    fail_msg: The play must contain all hosts of the cluster, including its existing members. Omit --limit.
    quiet: true

- name: Forget the results of an earlier run
  ansible.builtin.set_fact:
    __ringfence_absent: []

- name: Create the cluster
  ansible.builtin.include_tasks: section.yml
  vars:
    __ringfence_section: "{{ __ringfence_sections | first }}"
    __ringfence_new_hosts: >-
      {% for host in __ringfence_hosts %}{{ __ringfence_name_of[host] }}{{
      '=' ~ hostvars[host].ringfence_address if hostvars[host].ringfence_address is defined else '' }}{{
      '' if loop.last else ',' }}{% endfor %}
  when: __ringfence_members | length == 0

# In check mode, the other commands have no cluster to examine.
- name: Complete the cluster
  when: __ringfence_members | length > 0 or not ansible_check_mode
  block:
    - name: Give node IDs to the new hosts that have their own address
      ansible.builtin.include_tasks: command.yml
      vars:
        __ringfence_argv: [join, "--add={{ __ringfence_name_of[__ringfence_new] }}={{ hostvars[__ringfence_new].ringfence_address }}"]
      loop: "{{ __ringfence_hosts | reject('in', __ringfence_members) | list if __ringfence_members else [] }}"
      loop_control:
        loop_var: __ringfence_new
      when: hostvars[__ringfence_new].ringfence_address is defined

    - name: Join the other hosts
      ansible.builtin.include_tasks: command.yml
      vars:
        __ringfence_argv: [join, --, "{{ __ringfence_name_of[inventory_hostname] }}"]
      loop: "{{ __ringfence_hosts | reject('eq', inventory_hostname) | list }}"
      loop_control:
        loop_var: __ringfence_on

    - name: Add or compare the volumes and pools
      ansible.builtin.include_tasks: section.yml
      loop: "{{ __ringfence_sections if __ringfence_members else __ringfence_sections[1:] }}"
      loop_control:
        loop_var: __ringfence_section
        label: "{{ __ringfence_section.name }}"

    - name: Set up the shared volume groups
      ansible.builtin.include_tasks: command.yml
      vars:
        __ringfence_argv: [setup, "--pool={{ __ringfence_pool.name }}", --, lvm, "{{ __ringfence_pool.vg }}"]
      loop: "{{ ringfence_pools | selectattr('vg', 'defined') | list }}"
      loop_control:
        loop_var: __ringfence_pool
        label: "{{ __ringfence_pool.vg }}"
      when: __ringfence_pool.name not in __ringfence_absent

    - name: Set up the services
      ansible.builtin.include_tasks: service.yml
      loop: "{{ ringfence_services }}"
      loop_control:
        loop_var: __ringfence_service
        label: "{{ __ringfence_service.name }}"
      when: __ringfence_absent | length == 0 or __ringfence_service.volume | default(__ringfence_absent[0]) not in __ringfence_absent

    - name: Replace the cluster key
      ansible.builtin.include_tasks: command.yml
      vars:
        __ringfence_argv: [rotate-key]
      when: ringfence_rotate_key | bool
