<configuration>
  <!-- SPDX-License-Identifier: GPL-2.0-or-later -->
  <!-- The Pacemaker configuration of the comparison. It has no fencing delay, and the address starts
       in parallel with the filesystem. The long operation timeout only allows for the emulation. -->
  <crm_config>
    <cluster_property_set id="cib-bootstrap-options">
      <!-- Pacemaker would otherwise throttle its actions on the single emulated CPU. -->
      <nvpair id="no-throttling" name="load-threshold" value="10000%"/>
    </cluster_property_set>
  </crm_config>
  <nodes>
    <node id="1" uname="a"/>
    <node id="2" uname="b"/>
  </nodes>
  <resources>
    <primitive id="fence" class="stonith" type="fence_mpath">
      <instance_attributes id="fence-parameters">
        <nvpair id="fence-devices" name="devices" value="/dev/mapper/data"/>
        <nvpair id="fence-keys" name="pcmk_host_map" value="a:1;b:2"/>
        <nvpair id="fence-check" name="pcmk_host_check" value="static-list"/>
        <nvpair id="fence-monitor" name="pcmk_monitor_action" value="metadata"/>
        <nvpair id="fence-reboot" name="pcmk_reboot_action" value="off"/>
      </instance_attributes>
      <meta_attributes id="fence-options">
        <nvpair id="fence-provides" name="provides" value="unfencing"/>
      </meta_attributes>
    </primitive>
    <group id="data">
      <primitive id="filesystem" class="ocf" provider="heartbeat" type="Filesystem">
        <instance_attributes id="filesystem-parameters">
          <nvpair id="filesystem-device" name="device" value="/dev/mapper/data"/>
          <nvpair id="filesystem-directory" name="directory" value="/srv/data"/>
          <nvpair id="filesystem-type" name="fstype" value="xfs"/>
          <nvpair id="filesystem-check" name="run_fsck" value="no"/>
        </instance_attributes>
      </primitive>
      <primitive id="service" class="systemd" type="my"/>
    </group>
    <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
      <instance_attributes id="address-parameters">
        <nvpair id="address-ip" name="ip" value="192.0.2.20"/>
        <nvpair id="address-prefix" name="cidr_netmask" value="24"/>
        <nvpair id="address-interface" name="nic" value="eth0"/>
      </instance_attributes>
    </primitive>
  </resources>
  <constraints>
    <rsc_colocation id="address-with-data" rsc="address" with-rsc="data" score="INFINITY"/>
    <rsc_location id="data-prefers-a" rsc="data" node="a" score="100"/>
    <rsc_location id="fence-prefers-b" rsc="fence" node="b" score="100"/>
  </constraints>
  <op_defaults>
    <meta_attributes id="operation-options">
      <nvpair id="operation-timeout" name="timeout" value="120s"/>
    </meta_attributes>
  </op_defaults>
</configuration>
