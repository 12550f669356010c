# SPDX-License-Identifier: GPL-2.0-or-later
# Ansible has no loop with a condition over several tasks. Each level of this recursion delivers eight messages,
# because the depth is limited.
---
- name: Deliver up to eight messages
  ansible.builtin.include_tasks: deliver.yml
  loop: "{{ range(8) | list }}"
  loop_control:
    loop_var: __ringfence_hop

- name: Deliver further messages
  ansible.builtin.include_tasks: relay.yml
  when: __ringfence_message.host is defined
