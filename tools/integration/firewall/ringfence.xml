<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<service>
  <short>ringfence</short>
  <description>Heartbeats between the hosts of a ringfence cluster, and the IGMP queries of a switch, without an answer to which it soon forgets who wants them.</description>
  <port protocol="udp" port="7411"/>
  <protocol value="igmp"/>
</service>
