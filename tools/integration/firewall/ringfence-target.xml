<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<service>
  <short>ringfence storage host</short>
  <description>Volumes that nbdkit serves to the hosts of a ringfence cluster (fence = target).</description>
  <port protocol="tcp" port="10809"/>
</service>
