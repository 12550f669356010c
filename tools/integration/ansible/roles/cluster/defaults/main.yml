# SPDX-License-Identifier: GPL-2.0-or-later
# meta/argument_specs.yml describes these variables.
---
ringfence_cluster_name: prod
ringfence_cluster_present: true
ringfence_volumes: []
ringfence_pools: []
ringfence_services: []
ringfence_restart_services: true
ringfence_rotate_key: false
ringfence_manage_firewall: true
ringfence_packages: "{{ ['ringfence'] + (['ringfence-lvm'] if ringfence_pools | selectattr('vg', 'defined') else []) }}"
ringfence_package_files: []
ringfence_check_signatures: true
