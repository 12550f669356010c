# SPDX-License-Identifier: GPL-2.0-or-later
# These commands need no other collection. firewalld reads a new service definition only at a reload, which
# would discard its runtime rules, so it gets the port. `ringfence init` configures unicast, which needs no IGMP.
---
- name: Change the firewalls
  vars:
    __ringfence_firewall_changes:
      - {state: firewalld-closed, opens: true, command: firewall-cmd --permanent --add-port=7411/udp}
      - {state: firewalld-closed, opens: true, command: firewall-cmd --add-port=7411/udp}
      - {state: firewalld-open, opens: false, command: firewall-cmd --permanent --remove-port=7411/udp}
      - {state: firewalld-open, opens: false, command: firewall-cmd --remove-port=7411/udp}
      - {state: ufw-closed, opens: true, command: ufw allow ringfence}
      - {state: ufw-open, opens: false, command: ufw delete allow ringfence}
  ansible.builtin.command: "{{ 'true' if ansible_check_mode else item }}"
  check_mode: false
  changed_when: true
  loop: >-
    {{ __ringfence_firewall_changes | selectattr('state', 'in', __ringfence_probe.stdout_lines[5:])
       | selectattr('opens', 'eq', ringfence_cluster_present | bool) | map(attribute='command') | list }}
