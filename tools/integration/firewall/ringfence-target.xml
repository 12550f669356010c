<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<service>
  <short>ringfence storage host</short>
  <description>Allows the nodes of a ringfence cluster to reach the NBD server on this host (fence = target).</description>
  <port protocol="tcp" port="10809"/>
</service>
