# SPDX-License-Identifier: GPL-2.0-or-later
# Installs the firewalld services and ufw profiles for heartbeats and for the NBD server. firewalld
# reads service files only from /etc and /usr/lib.

FIREWALLDDIR ?= $(if $(filter /usr,$(PREFIX)),/usr/lib,$(SYSCONFDIR))/firewalld/services
UFWDIR ?= $(SYSCONFDIR)/ufw/applications.d

.PHONY: install-firewall

install: install-firewall

install-firewall:
	$(call rf_install,0644,$(FIREWALLDDIR),$(addprefix tools/integration/firewall/,ringfence.xml ringfence-target.xml))
	$(call rf_install,0644,$(UFWDIR),$(addprefix tools/integration/firewall/ufw/,ringfence ringfence-target))
