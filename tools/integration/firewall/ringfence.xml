<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-or-later -->
<service>
  <short>ringfence</short>
  <description>Allows heartbeats between the nodes of a ringfence cluster. Also allows IGMP queries, because a switch stops forwarding multicast to a host that does not answer them.</description>
  <port protocol="udp" port="7411"/>
  <protocol value="igmp"/>
</service>
