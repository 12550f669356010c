# SPDX-License-Identifier: GPL-2.0-or-later
---
__ringfence_hosts: "{{ ansible_play_hosts_all }}"
__ringfence_members: >-
  {{ __ringfence_hosts | map('extract', hostvars) | selectattr('__ringfence_config.stat.exists')
     | map(attribute='inventory_hostname') | list }}
# This host runs the commands that concern the whole cluster.
__ringfence_first: "{{ (__ringfence_members + __ringfence_hosts) | first }}"
# ringfence knows each host by the output of hostname(1). The list has the order of __ringfence_hosts.
__ringfence_names: "{{ __ringfence_hosts | map('extract', hostvars, ['ansible_facts', 'nodename']) | list }}"
__ringfence_name_of: "{{ dict(__ringfence_hosts | zip(__ringfence_names)) }}"
__ringfence_host_of: >-
  {{ dict(__ringfence_names | map('lower') | map('regex_replace', '[.].*', '') | zip(__ringfence_hosts))
     | combine(dict(__ringfence_names | map('lower') | zip(__ringfence_hosts))) }}
__ringfence_sections: >-
  {{ ringfence_volumes | map('combine', {'kind': 'volume'}) | list
     + ringfence_pools | map('combine', {'kind': 'pool'}) | list }}
