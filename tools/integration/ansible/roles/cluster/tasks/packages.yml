# SPDX-License-Identifier: GPL-2.0-or-later
---
- name: Install the packages from the repositories
  ansible.builtin.package:
    name: "{{ ringfence_packages }}"
    state: present
  when: ringfence_packages | length > 0 and __ringfence_package_files | length == 0

# Each skipped task costs a process for each host, so these tasks are included only if they are needed.
- name: Install the packages from files
  ansible.builtin.include_tasks: package_files.yml
  when: __ringfence_package_files | length > 0
