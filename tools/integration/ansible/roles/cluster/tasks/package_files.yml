# SPDX-License-Identifier: GPL-2.0-or-later
---
- name: Copy the package files
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: /var/cache/ringfence/
    mode: "0644"
    directory_mode: "0755"
  loop: "{{ __ringfence_package_files }}"
  register: __ringfence_copies

- name: Install the package files
  vars:
    __ringfence_files: "{{ __ringfence_package_files | map('basename') | map('regex_replace', '^', '/var/cache/ringfence/') | list }}"
  when: not (ansible_check_mode and __ringfence_copies is changed)
  block:
    - name: Find the package manager
      ansible.builtin.setup:
        gather_subset: ["!all", "!min", pkg_mgr]
      when: ansible_facts.pkg_mgr is not defined

    - name: Install the Debian packages
      ansible.builtin.apt:
        deb: "{{ item }}"
      loop: "{{ __ringfence_files }}"
      when: ansible_facts.pkg_mgr == 'apt'

    - name: Install the RPM packages
      ansible.builtin.package:
        name: "{{ __ringfence_files }}"
        state: present
        disable_gpg_check: "{{ not ringfence_check_signatures | bool }}"
      when: ansible_facts.pkg_mgr != 'apt'
