# SPDX-License-Identifier: GPL-2.0-or-later
# Units, udev rule, texts for the journal, and the hook that drives the target of a leader. Paths of the
# installed programs are put in when they are installed.

UNITDIR ?= $(PREFIX)/lib/systemd/system
SYSUSERSDIR ?= $(PREFIX)/lib/sysusers.d
TMPFILESDIR ?= $(PREFIX)/lib/tmpfiles.d
UDEVRULESDIR ?= $(PREFIX)/lib/udev/rules.d
CATALOGDIR ?= $(PREFIX)/lib/systemd/catalog
SYSCONFDIR ?= /etc

RF_UNITS := ringfenced.service ringfence-exporter.service ringfence-leader@.target \
	ringfence-is-leader@.service ringfence-is-not-leader@.service ringfence-target.service

# $(call rf_install_paths,DIRECTORY,NAME,FILE): with @SBINDIR@, @BINDIR@ and @DATADIR@ replaced.
define rf_install_paths
@printf '  %-7s %s\n' INSTALL $(DESTDIR)$(1)/$(2)
@mkdir -p $(DESTDIR)$(1)
@sed -e 's,@SBINDIR@,$(SBINDIR),g' -e 's,@BINDIR@,$(BINDIR),g' -e 's,@DATADIR@,$(DATADIR),g' $(3) >$(DESTDIR)$(1)/$(2)
@chmod 0644 $(DESTDIR)$(1)/$(2)

endef

# What `journalctl -x` says of lines of the daemon.
RF_BUILT_EXTRA += $(B)/ringfence.catalog

$(B)/ringfence.catalog: tools/integration/systemd/catalog tools/integration/systemd/ringfence.catalog daemon/lib/log/message_id.def
	$(call say,CATALOG,$@)
	@mkdir -p $(@D)
	@tools/integration/systemd/catalog >$@

.PHONY: install-systemd

install: install-systemd

# On this very system, hooks of before keep their rights, and the units have their group and directories.
install-systemd: $(B)/ringfence.catalog
	$(if $(DESTDIR),,@UNITDIR='$(UNITDIR)' DATADIR='$(DATADIR)' tools/integration/systemd/keep-rights)
	$(foreach u,$(RF_UNITS),$(call rf_install_paths,$(UNITDIR),$(u),tools/integration/systemd/$(u)))
	$(call rf_install_paths,$(SYSUSERSDIR),ringfence.conf,tools/integration/systemd/sysusers.conf)
	$(call rf_install_paths,$(TMPFILESDIR),ringfence.conf,tools/integration/systemd/tmpfiles.conf)
	$(call rf_install_paths,$(UDEVRULESDIR),61-ringfence.rules,tools/integration/udev/61-ringfence.rules)
	$(call rf_install,0644,$(CATALOGDIR),$(B)/ringfence.catalog)
	$(call rf_install,0644,$(DATADIR)/systemd,$(addprefix tools/integration/systemd/hooks-,chroot.conf modules.conf reboot.conf))
	$(call rf_install,0755,$(DATADIR)/systemd,tools/integration/systemd/daemon-ends)
	$(call rf_install,0755,$(SYSCONFDIR)/ringfence/hooks.d,tools/integration/systemd/50-systemd)
	$(if $(DESTDIR),,@tools/integration/systemd/prepare '$(SYSUSERSDIR)/ringfence.conf' '$(TMPFILESDIR)/ringfence.conf')
