# SPDX-License-Identifier: GPL-2.0-or-later
# With more hosts than forks, the commands need several rounds. Ansible has no loop with a condition over several
# hosts. Each level of this recursion runs up to 8 rounds, because the depth is limited.
---
- name: Run further rounds
  ansible.builtin.include_tasks: round.yml
  loop: "{{ range(8) | list }}"
  loop_control:
    loop_var: __ringfence_round

- name: Run the remaining rounds
  ansible.builtin.include_tasks: relay.yml
  when: not __ringfence_report
