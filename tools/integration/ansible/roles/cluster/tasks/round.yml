# SPDX-License-Identifier: GPL-2.0-or-later
# plugins/plugin_utils/commands.py chooses the commands. A round after the last one only fetches the report.
---
- name: Run the ringfence commands
  ringfence.ha.relay:
    hosts: "{{ dict(__ringfence_hosts | zip(__ringfence_hosts | map('extract', hostvars, '__ringfence_host'))) }}"
    cluster: "{{ ringfence_cluster_name }}"
    is_present: "{{ ringfence_cluster_present }}"
    volumes: "{{ ringfence_volumes }}"
    pools: "{{ ringfence_pools }}"
    services: "{{ ringfence_services }}"
    may_restart: "{{ ringfence_restart_services }}"
    rotates_key: "{{ ringfence_rotate_key }}"
  register: __ringfence_relay
  no_log: true
