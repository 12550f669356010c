# SPDX-License-Identifier: GPL-2.0-or-later
---
argument_specs:
  main:
    short_description: Create, extend or remove a ringfence cluster
    description:
      - The hosts of the play form the cluster. ringfence(8) describes the options that the keys are named after.
      - A list of texts can also be given as one value, or as a comma-separated text.
    options:
      ringfence_cluster_name:
        type: str
        default: prod
        description: The name of the cluster.
      ringfence_cluster_present:
        type: bool
        default: true
        description: If false, the role removes the cluster from all hosts. The data and the packages remain.
      ringfence_address:
        type: str
        description: The heartbeat address of a new host, as a host variable. The default is the address of its name.
      ringfence_drained:
        type: bool
        description: >-
          A host variable. If true, the role drains the host. If false, it admits the host again, unless an
          administrator has drained it. If the variable is not set, the role does neither.
      ringfence_volumes:
        type: list
        elements: dict
        description: The volumes, which one host writes at a time.
        options:
          name: &name
            type: str
            required: true
            description: The name.
          data: &data
            type: str
            required: true
            description: The data LUN.
          quorum_disks: &quorum_disks
            type: list
            elements: str
            required: true
            description: >-
              One, three or five empty LUNs, on which the array test runs. A volume can instead list the quorum disks
              of an earlier volume, and then shares their timings.
          fence: &init_option
            type: str
            description: The option of `ringfence init`.
          profile: *init_option
          array_pause: *init_option
          accept_untested_array: &init_flag
            type: bool
            description: If true, the role passes this option to `ringfence init`.
          accept_key_loss: *init_flag
      ringfence_pools:
        type: list
        elements: dict
        description: The pools, which all hosts write at the same time.
        options:
          name: *name
          data: *data
          quorum_disks: *quorum_disks
          fence: *init_option
          profile: *init_option
          array_pause: *init_option
          accept_untested_array: *init_flag
          accept_key_loss: *init_flag
          nodes: *init_option
          vg:
            type: str
            description: A shared LVM volume group on the pool.
      ringfence_services:
        type: list
        elements: dict
        description: >-
          The services. Their units must be installed on all hosts before the role runs. A key of the service file
          that is not given returns to its default.
        options:
          name: *name
          state:
            type: str
            choices: [present, running, stopped, absent]
            description: >-
              With present, which is the default, a new service starts and an existing one keeps its state. With stopped,
              the role runs `ringfence stop`. With running, it ends such a stop, but never that of an administrator.
              With absent, the role stops and removes the service, but keeps its data.
          reason:
            type: str
            description: With the state stopped, the reason that the status shows.
          unmount:
            type: bool
            description: With the state stopped, the role also unmounts the filesystems.
          mounts:
            type: list
            elements: str
            description: The values of --mount. The default is the data directory of a profile, and an empty list selects none.
          addresses: &setup_list
            type: list
            elements: str
            description: The values of the repeatable option of `ringfence setup service`.
          units: *setup_list
          volume: &setup_option
            type: str
            description: The option of `ringfence setup service`.
          vg: *setup_option
          mkfs: *setup_option
          mount_options: *setup_option
          failover: *setup_option
          stop_timeout: *setup_option
          binds: &file_list
            type: list
            elements: str
            description: The values of the key in ringfence-service.conf(5), whose name may be in the singular.
          interface: *file_list
          gateway: *file_list
          jobs: *file_list
          same_files: *file_list
          ids: *file_list
          prefer: *file_list
          apart: *file_list
          profile: &file_value
            type: str
            description: The key in ringfence-service.conf(5). A duration needs a unit.
          check: *file_value
          check_port: *file_value
          check_interval: *file_value
          check_timeout: *file_value
          check_failures: *file_value
          config_test: *file_value
          start_timeout: *file_value
          restarts: *file_value
          failback:
            type: bool
            description: If true, the service returns to a preferred host.
          drop_mount:
            type: bool
            description: If true, the units may use local files in place of a mount or bind that is no longer listed.
          copy_from:
            type: str
            description: The inventory name of a host whose files in the mount points are copied to the volume once.
          replace_local:
            type: bool
            description: If true, the service uses the volume although the mount points contain files.
      ringfence_restart_services:
        type: bool
        default: true
        description: If false, the role fails instead of making a change that interrupts a service.
      ringfence_rotate_key:
        type: bool
        default: false
        description: If true, each run replaces the cluster key. Set it on the command line.
      ringfence_manage_firewall:
        type: bool
        default: true
        description: If true, the role opens the heartbeat port in an active firewalld or ufw, and closes it at a removal.
      ringfence_packages:
        type: list
        elements: str
        description: The packages to install from the hosts' repositories. The default is ringfence, and ringfence-lvm for a VG.
      ringfence_package_files:
        type: list
        elements: path
        description: Package files on the controller, which replace ringfence_packages. List ringfence first.
      ringfence_check_signatures:
        type: bool
        default: true
        description: If false, the role installs RPM files without a signature.
