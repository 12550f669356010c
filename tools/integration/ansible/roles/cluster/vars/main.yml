# SPDX-License-Identifier: GPL-2.0-or-later
---
__ringfence_hosts: "{{ ansible_play_hosts_all }}"
# The last worker of a round has the report if the commands have ended. Otherwise this list is empty.
__ringfence_reports: "{{ __ringfence_hosts | map('extract', hostvars, ['__ringfence_relay', 'report']) | select | list }}"
__ringfence_report: "{{ __ringfence_reports[0] if __ringfence_reports else {} }}"
__ringfence_package_files: >-
  {{ ringfence_package_files.split(',') | map('trim') | select | list if ringfence_package_files is string
     else ringfence_package_files }}
