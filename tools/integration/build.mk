# SPDX-License-Identifier: GPL-2.0-or-later
# Installs the Ansible collection, the profiles, the SELinux module and the list of sosreport.
# Ansible searches for collections in /usr/share, but not in /usr/local/share.

COLLECTIONDIR ?= $(PREFIX)/share/ansible/collections/ansible_collections/ringfence/ha

rf_collection_files := $(shell find tools/integration/ansible -type f -printf '%P\n')

.PHONY: install-integration

install: install-integration

install-integration:
	$(foreach file,$(rf_collection_files),$(call rf_install,0644,$(patsubst %/,%,$(dir $(COLLECTIONDIR)/$(file))),tools/integration/ansible/$(file)))
	$(call rf_install,0644,$(DATADIR)/profiles,$(wildcard tools/integration/profiles/*.conf))
	$(call rf_install,0644,$(DATADIR)/selinux,tools/integration/selinux/ringfence.cil)
	$(call rf_install,0755,$(DATADIR)/selinux,tools/integration/selinux/load)
	$(call rf_install,0644,$(SYSCONFDIR)/sos/extras.d,tools/integration/sos/ringfence)
