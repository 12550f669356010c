# SPDX-License-Identifier: GPL-2.0-or-later
---
- name: Run init
  ansible.builtin.include_tasks: command.yml
  vars:
    __ringfence_options: "{{ __ringfence_section | dict2items | selectattr('key', 'in', ['data', 'fence', 'profile', 'array_pause', 'nodes']) }}"
    __ringfence_argv: >-
      {{ ['init', '--yes', '--' ~ __ringfence_section.kind, __ringfence_section.name | string]
         + (['--hosts', __ringfence_new_hosts] if __ringfence_new_hosts is defined else [])
         + __ringfence_options | map(attribute='key') | map('replace', '_', '-') | map('regex_replace', '^', '--')
           | zip(__ringfence_options | map(attribute='value') | map('string')) | flatten
         + (['--accept-untested-array'] if __ringfence_section.accept_untested_array | default(false) | bool else [])
         + (['--accept-key-loss'] if __ringfence_section.accept_key_loss | default(false) | bool else [])
         + ['--quorum-disk'] | product(__ringfence_section.quorum_disks) | flatten
         + ['--', ringfence_cluster_name] }}

- name: Note a volume or pool that check mode has not created
  ansible.builtin.set_fact:
    __ringfence_absent: "{{ __ringfence_absent + [__ringfence_section.name] }}"
  when: ansible_check_mode and 'area' in (__ringfence_message.output | default('{}', true) | from_json).changes | default([])
