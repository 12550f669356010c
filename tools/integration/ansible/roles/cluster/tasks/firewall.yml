# SPDX-License-Identifier: GPL-2.0-or-later
# These commands need no other collection. They use the definitions that the package has installed.
---
- name: Query the firewalls
  ansible.builtin.shell: |
    if firewall-cmd --state; then
      firewall-cmd --query-service=ringfence && firewall-cmd --permanent --query-service=ringfence &&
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
    # The first reload reads the service definition.
    - {state: firewalld-closed, opens: true, command: firewall-cmd --reload}
    - {state: firewalld-closed, opens: true, command: firewall-cmd --permanent --add-service=ringfence}
    - {state: firewalld-closed, opens: true, command: firewall-cmd --add-service=ringfence}
    - {state: firewalld-open, opens: false, command: firewall-cmd --permanent --remove-service=ringfence}
    - {state: firewalld-open, opens: false, command: firewall-cmd --remove-service=ringfence}
    - {state: ufw-closed, opens: true, command: ufw allow in proto igmp to 224.0.0.0/4}
    - {state: ufw-closed, opens: true, command: ufw allow ringfence}
    - {state: ufw-open, opens: false, command: ufw delete allow ringfence}
  loop_control:
    label: "{{ item.command }}"
