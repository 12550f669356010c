# SPDX-License-Identifier: GPL-2.0-or-later
# What lets heartbeats, and clients of a storage host, through a firewall: services of firewalld,
# which reads /etc and /usr/lib only, and application profiles of ufw.

FIREWALLDDIR ?= $(if $(filter /usr,$(PREFIX)),/usr/lib,$(SYSCONFDIR))/firewalld/services
UFWDIR ?= $(SYSCONFDIR)/ufw/applications.d

.PHONY: install-firewall

install: install-firewall

install-firewall:
	$(call rf_install,0644,$(FIREWALLDDIR),$(addprefix tools/integration/firewall/,ringfence.xml ringfence-target.xml))
	$(call rf_install,0644,$(UFWDIR),$(addprefix tools/integration/firewall/ufw/,ringfence ringfence-target))
