# SPDX-License-Identifier: GPL-2.0-or-later
# Installs the systemd units and their generator, the udev rule, the journal catalog, and the hook that starts and stops
# ringfence-leader@.target.

UNITDIR ?= $(PREFIX)/lib/systemd/system
GENERATORDIR ?= $(UNITDIR)-generators
SYSUSERSDIR ?= $(PREFIX)/lib/sysusers.d
TMPFILESDIR ?= $(PREFIX)/lib/tmpfiles.d
UDEVRULESDIR ?= $(PREFIX)/lib/udev/rules.d
CATALOGDIR ?= $(PREFIX)/lib/systemd/catalog
SYSCONFDIR ?= /etc

RF_UNITS := ringfenced.service ringfence-gates.service ringfence-exporter.service ringfence-leader@.target \
	ringfence-is-leader@.service ringfence-is-not-leader@.service ringfence-supervisor.service ringfence-target.service \
	ringfenced-services.target

# $(call rf_install_paths,DIRECTORY,NAME,FILE[,MODE]) installs FILE as DIRECTORY/NAME and replaces
# variables such as @SBINDIR@ with the installation paths.
define rf_install_paths
@printf '  %-7s %s\n' INSTALL $(DESTDIR)$(1)/$(2)
@mkdir -p $(DESTDIR)$(1)
@sed -e 's,@SBINDIR@,$(SBINDIR),g' -e 's,@BINDIR@,$(BINDIR),g' -e 's,@DATADIR@,$(DATADIR),g' \
	-e 's,@LIBEXECDIR@,$(LIBEXECDIR),g' -e 's,@LVMLIBDIR@,$(LVMLIBDIR),g' \
	-e 's,@INCUSDIR@,$(INCUSDIR),g' $(3) >$(DESTDIR)$(1)/$(2)
@chmod $(or $(4),0644) $(DESTDIR)$(1)/$(2)

endef

# The catalog contains the explanations that `journalctl -x` adds to the daemon's log entries.
RF_BUILT_EXTRA += $(B)/ringfence.catalog

$(B)/ringfence.catalog: tools/integration/systemd/catalog tools/integration/systemd/ringfence.catalog daemon/lib/log/message_id.def
	$(call say,CATALOG,$@)
	@mkdir -p $(@D)
	@tools/integration/systemd/catalog >$@

.PHONY: install-systemd

install: install-systemd

# Without DESTDIR, this target also creates the group and the directories that the units need.
install-systemd: $(B)/ringfence.catalog $(B)/bin/ringfence-generator
	$(call rf_install,0755,$(LIBEXECDIR),$(B)/bin/ringfence-generator)
	@mkdir -p $(DESTDIR)$(GENERATORDIR)
	@ln -sfr $(DESTDIR)$(LIBEXECDIR)/ringfence-generator $(DESTDIR)$(GENERATORDIR)/
	$(foreach u,$(RF_UNITS),$(call rf_install_paths,$(UNITDIR),$(u),tools/integration/systemd/$(u)))
	$(call rf_install_paths,$(SYSUSERSDIR),ringfence.conf,tools/integration/systemd/sysusers.conf)
	$(call rf_install_paths,$(TMPFILESDIR),ringfence.conf,tools/integration/systemd/tmpfiles.conf)
	$(call rf_install_paths,$(UDEVRULESDIR),61-ringfence.rules,tools/integration/udev/61-ringfence.rules)
	$(call rf_install,0644,$(CATALOGDIR),$(B)/ringfence.catalog)
	$(call rf_install,0644,$(DATADIR)/systemd,$(addprefix tools/integration/systemd/hooks-,chroot.conf modules.conf reboot.conf))
	$(call rf_install,0755,$(DATADIR)/systemd,tools/integration/systemd/daemon-ends tools/integration/udev/await-key)
	$(call rf_install,0755,$(SYSCONFDIR)/ringfence/hooks.d,tools/integration/systemd/50-systemd)
	$(if $(DESTDIR),,@tools/integration/systemd/prepare '$(SYSUSERSDIR)/ringfence.conf' '$(TMPFILESDIR)/ringfence.conf')
