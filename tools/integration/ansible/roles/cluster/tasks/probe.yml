# SPDX-License-Identifier: GPL-2.0-or-later
---
# ringfence knows each host by the output of hostname(1). Check mode does not install the command.
# The same task queries the firewalls, because each module takes a large part of a repeated run.
- name: Query the hosts and their firewalls
  ansible.builtin.shell: |
    uname -n
    test -e /etc/ringfence/ringfence.conf && echo member || echo none
    command -v ringfence || echo none
    cat /proc/sys/kernel/random/uuid
    printf '%s\n' "$(head -n 1 /var/lib/ringfence/drained 2>/dev/null)"
    {{ ringfence_manage_firewall | bool | ternary('', 'exit') }}
    if firewall-cmd --state; then
      firewall-cmd --query-port=7411/udp && firewall-cmd --permanent --query-port=7411/udp &&
        echo firewalld-open || echo firewalld-closed
    fi
    case $(LC_ALL=C ufw status) in
    'Status: active'*'ringfence '*) echo ufw-open ;;
    'Status: active'*) echo ufw-closed ;;
    esac
  register: __ringfence_probe
  check_mode: false
  changed_when: false
