# SPDX-License-Identifier: GPL-2.0-or-later
# These commands need no other collection. firewalld reads a new service definition only at a reload, which
# would discard its runtime rules, so it gets the port. `ringfence init` configures unicast, which needs no IGMP.
---
- name: Query the firewalls
  ansible.builtin.shell: |
    if firewall-cmd --state; then
      firewall-cmd --query-port=7411/udp && firewall-cmd --permanent --query-port=7411/udp &&
        echo firewalld-open || echo firewalld-closed
    fi
    case $(LC_ALL=C ufw status) in
    'Status: active'*'ringfence '*) echo ufw-open ;;
    'Status: active'*) echo ufw-closed ;;
    esac
  register: __ringfence_firewall
  check_mode: false
  changed_when: false

- name: Change the firewalls
  ansible.builtin.command: "{{ 'true' if ansible_check_mode else item.command }}"
  check_mode: false
  changed_when: true
  when: item.state in __ringfence_firewall.stdout_lines and item.opens == ringfence_cluster_present | bool
  loop:
    - {state: firewalld-closed, opens: true, command: firewall-cmd --permanent --add-port=7411/udp}
    - {state: firewalld-closed, opens: true, command: firewall-cmd --add-port=7411/udp}
    - {state: firewalld-open, opens: false, command: firewall-cmd --permanent --remove-port=7411/udp}
    - {state: firewalld-open, opens: false, command: firewall-cmd --remove-port=7411/udp}
    - {state: ufw-closed, opens: true, command: ufw allow ringfence}
    - {state: ufw-open, opens: false, command: ufw delete allow ringfence}
  loop_control:
    label: "{{ item.command }}"
