# SPDX-License-Identifier: GPL-2.0-or-later
#
# ringfence. `make help` lists the targets.
#
#   make CC=clang-22              another compiler
#   make SAN=address,undefined    sanitizers
#   make STATIC_SODIUM=1          no run-time dependency on libsodium, which RHEL lacks
#   make VARIANT=x EXTRA_CFLAGS=…  any other build, beside the normal one
#
# Each variant has its own directory under build/. A fragment (build.mk) describes what one
# part of the tree builds, with the functions rf_archive, rf_program, rf_plugin and rf_test below.

VERSION := 0.5.0

ifeq ($(origin CC),default)
CC := gcc
endif
SAN ?=
VARIANT ?=
EXTRA_CFLAGS ?=
PKG_CONFIG ?= pkg-config

PREFIX ?= /usr/local
DESTDIR ?=
SBINDIR ?= $(PREFIX)/sbin
BINDIR ?= $(PREFIX)/bin
LIBEXECDIR ?= $(PREFIX)/libexec/ringfence
INCLUDEDIR ?= $(PREFIX)/include
MANDIR ?= $(PREFIX)/share/man
COMPLETIONDIR ?= $(PREFIX)/share/bash-completion/completions
DATADIR ?= $(PREFIX)/share/ringfence
DOCDIR ?= $(PREFIX)/share/doc/ringfence
OCFDIR ?= $(PREFIX)/lib/ocf/resource.d

# ---- where this variant is built ----

empty :=
space := $(empty) $(empty)
comma := ,
rf_cc_part := $(filter-out gcc,$(notdir $(CC)))
rf_san_part := $(subst $(comma),+,$(SAN))
rf_variant := $(subst $(space),-,$(strip $(rf_cc_part) $(rf_san_part) $(VARIANT)))
B := build$(addprefix /,$(rf_variant))
export RF_BUILD := $(abspath $(B))

# ---- flags ----

WARN := -Wall -Wextra -Werror -Wshadow -Wstrict-prototypes -Wmissing-prototypes
HARDEN := -fstack-protector-strong
ifeq ($(SAN),)
HARDEN += -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2
else
SANFLAGS := -fsanitize=$(SAN) -fno-sanitize-recover=all -fno-omit-frame-pointer
endif

# Records, datagrams and requests contain unions, and are written and compared as bytes. GCC initializes only the
# named member of a union unless it has this option (gcc(1), "Options for Code Generation Conventions"). Clang
# initializes all bytes, and rejects the option.
rf_compiler := $(shell echo __clang_major__ __GNUC__ | $(CC) -E -P - 2>/dev/null)
RF_DIALECT := -std=gnu23 $(if $(filter __clang_major__,$(rf_compiler)),-fzero-init-padding-bits=all)

RF_CPPFLAGS := -Iinclude -I. -D_GNU_SOURCE -DRF_VERSION='"$(VERSION)"'
RF_CFLAGS := $(RF_DIALECT) -O2 -g $(WARN) $(HARDEN) $(SANFLAGS) -fPIC -fvisibility=hidden
RF_LDFLAGS := $(SANFLAGS) -Wl,-z,relro,-z,now -Wl,--as-needed

# Assertions must never be compiled out.
ifneq ($(findstring NDEBUG,$(EXTRA_CFLAGS) $(CFLAGS) $(CPPFLAGS)),)
$(error NDEBUG is not supported: assertions are part of the safety argument)
endif

# ---- what fragments use ----
#
# $(call rf_archive,NAME,SOURCES[,PKGS])           $(B)/lib/NAME.a
# $(call rf_program,NAME,SOURCES,ARCHIVES,PKGS)    $(B)/bin/NAME
# $(call rf_plugin,NAME,SOURCES,ARCHIVES,PKGS)     $(B)/lib/NAME.so
# $(call rf_test,NAME,SOURCES,ARCHIVES,PKGS)       $(B)/tests/NAME, a unit test
#
# $(call rf_sources,DIRECTORIES) lists the C files of these directories.
# ARCHIVES are NAMEs of rf_archive, PKGS names of pkg-config. An object belongs
# to its source: however many programs list it, it is compiled once.
# Whatever links an archive also gets the PKGS of that archive, and the linker drops the unused ones.
# A program whose name starts with rf- serves the tests, and only `test-programs` builds it.
# A test suite is a target that is listed in tests/suites. If a system suite needs
# more than `tests`, it appends those files to CHECK_BUILDS.

PROGRAMS :=
PLUGINS :=
ARCHIVES :=
UNIT_TESTS :=
CHECK_BUILDS :=
RF_OBJECTS :=

# The archives of daemon/lib and daemon/service, which every program can link.
RF_LIB := librf-shared librf-format

rf_sources = $(sort $(wildcard $(addsuffix /*.c,$(1))))
rf_objects = $(patsubst %.c,$(B)/obj/%.o,$(1))
rf_archives = $(patsubst %,$(B)/lib/%.a,$(1))
rf_target_pkgs = $(sort $(RF_PKGS) $(foreach a,$(filter %.a,$^),$(rf_pkgs_of_$(notdir $(a)))))
rf_flags = $(if $(rf_target_pkgs),$$($(PKG_CONFIG) --$(1) $(rf_target_pkgs)$(rf_static_filter)))
rf_static_filter := $(if $(STATIC_SODIUM), | sed 's/-lsodium/-l:libsodium.a -Wl$(comma)--exclude-libs=libsodium.a/')
# Runs make on every processor, unless the caller has passed -j.
rf_make = $(MAKE) --no-print-directory $(if $(filter -j%,$(MAKEFLAGS)),,-j$$(nproc))
# Prefixes a recipe line whose script calls make. A literal `+` or $(MAKE) would also run the
# script under `make -n`.
rf_with_make = $(if $(findstring n,$(firstword -$(MAKEFLAGS))),,+)@MAKE='$(MAKE)'
say = @printf '  %-7s %s\n' $(1) $(2)

define rf_compile
RF_OBJECTS += $(call rf_objects,$(1))
$(call rf_objects,$(1)): RF_PKGS += $(2)
endef

# The directories are prerequisites so that the archive drops the object of a removed file.
define rf_archive
$(call rf_compile,$(2),$(3))
ARCHIVES += $(1)
rf_pkgs_of_$(strip $(1)).a := $(3)
$(B)/lib/$(strip $(1)).a: $(call rf_objects,$(2)) $(sort $(dir $(2)))
endef

define rf_link
$(call rf_compile,$(2),$(4))
$(1): private RF_PKGS := $(4) $(5)
$(1): $(call rf_objects,$(2)) $(call rf_archives,$(3))
endef

define rf_program
$(call rf_link,$(B)/bin/$(strip $(1)),$(2),$(3),$(4))
PROGRAMS += $(1)
endef

define rf_plugin
$(call rf_link,$(B)/lib/$(strip $(1)).so,$(2),$(3),$(4))
PLUGINS += $(1)
endef

define rf_test
$(call rf_link,$(B)/tests/$(strip $(1)),$(2),$(3),$(4),cmocka)
UNIT_TESTS += $(1)
endef

# Only the test sources get cmocka's flags, because the programs must build without cmocka.
$(B)/obj/tests/unit/%.o: RF_PKGS += cmocka

.DEFAULT_GOAL := all
.DELETE_ON_ERROR:
.SUFFIXES:
.PHONY: all help check-unit check-install lint install uninstall clean dist tests test-programs

# ---- on a fresh machine, these goals install the package groups of tools/packaging/bootstrap ----

# $(call rf_needs,GROUPS,GOALS). The groups of each suite are in tests/suites.
rf_needs = $(foreach goal,$(2),$(eval rf_packages_$(goal) := $(1)))
$(call rf_needs,demo,demo)
$(call rf_needs,san lab,bench-peers)
$(call rf_needs,san,bench-outage)
# $(call rf_selection,GOAL) names the suites that a goal runs, or a column of tests/suites.
rf_selection = $(if $(filter check,$(1)),$(or $(SUITES),check),$(1:check-release=$(FIRST) release))
rf_suite_groups = $(shell awk -v name='$(1)' 'BEGIN { column["check"] = 2; column["ci"] = 3; column["release"] = 4 } \
	/^[a-z]/ && (name in column ? $$column[name] != "-" : $$1 == name) { print $$7 }' tests/suites)
rf_package_groups := $(sort $(foreach goal,$(MAKECMDGOALS),$(rf_packages_$(goal)) \
	$(foreach name,$(call rf_selection,$(goal)),$(subst $(comma), ,$(call rf_suite_groups,$(name))))))

# The script exits with 77 if it lacks root or apt. The tests that need a missing package are then skipped.
ifneq ($(rf_package_groups),)
ifeq ($(findstring n,$(firstword -$(MAKEFLAGS)))$(RF_BOOTSTRAPPED),)
$(shell tools/packaging/bootstrap $(rf_package_groups) >&2)
ifeq ($(.SHELLSTATUS),77)
$(warning Continuing without the packages listed above.)
else ifneq ($(.SHELLSTATUS),0)
$(error Failed to install the packages listed above)
endif
export RF_BOOTSTRAPPED := 1
endif
endif

# ---- build fragments ----

include daemon/build.mk
include daemon/service/steps/build.mk
include daemon/supervisor/build.mk
include fence/build.mk
include fence/dm/build.mk
include tools/common/build.mk
include tools/cli/build.mk
include tools/exporter/build.mk
include tools/demo/build.mk
include tools/libringfence/build.mk
include tools/lvm/build.mk
include tools/integration/systemd/build.mk
include tools/integration/firewall/build.mk
include tools/integration/build.mk
include tools/packaging/build.mk
include man/build.mk
include tests/build.mk

# The core and the format code are freestanding, which `make lint` checks. Hardening options
# would add calls into libc.
$(B)/obj/daemon/core/%.o $(B)/obj/daemon/lib/format/%.o: RF_PURE := -fno-stack-protector -U_FORTIFY_SOURCE

# The sources that use RF_VERSION, also through status_keys.def, must be compiled again when VERSION changes.
$(call rf_objects,$(shell grep -rlwE --include='*.c' 'RF_VERSION|status_keys.def' daemon fence tools)): Makefile

# ---- pattern rules ----

$(B)/obj/compiler-checked:
	@set -- $(rf_compiler); case $$1 in __clang_major__) [ "$$2" -ge 16 ] ;; *) [ "$${1:-0}" -ge 22 ] ;; esac || { \
		echo "$(CC): This compiler is missing or too old. Set CC to GCC 16, Clang 22 or a later version." >&2; exit 1; }
	@mkdir -p $(@D) && touch $@

$(B)/obj/%.o: %.c | $(B)/obj/compiler-checked
	$(call say,CC,$<)
	@mkdir -p $(@D)
	@$(CC) $(RF_CPPFLAGS) $(CPPFLAGS) $(RF_CFLAGS) $(RF_PURE) $(CFLAGS) $(EXTRA_CFLAGS) \
		$(call rf_flags,cflags) -MMD -MP -c -o $@ $<

$(B)/lib/%.a:
	$(call say,AR,$@)
	@mkdir -p $(@D)
	@rm -f $@
	@$(AR) rcsD $@ $(filter %.o,$^)

rf_link_line = $(CC) $(RF_CFLAGS) $(CFLAGS) $(EXTRA_CFLAGS) $(RF_LDFLAGS) $(LDFLAGS) $(1) \
	-o $@ $(filter %.o,$^) -Wl,--start-group $(filter %.a,$^) -Wl,--end-group \
	$(call rf_flags,libs) $(LDLIBS)

define rf_link_program
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(call rf_link_line,-pie)
endef

$(B)/bin/%:
	$(rf_link_program)

$(B)/tests/%:
	$(rf_link_program)

$(B)/lib/%.so:
	$(call say,LD,$@)
	@mkdir -p $(@D)
	@$(call rf_link_line,-shared -Wl$(comma)-z$(comma)defs)

-include $(patsubst %.o,%.d,$(sort $(RF_OBJECTS)))

# ---- targets ----

rf_programs := $(PROGRAMS:%=$(B)/bin/%) $(PLUGINS:%=$(B)/lib/%.so) $(RF_BUILT_EXTRA)
rf_test_programs := $(filter $(B)/bin/rf-% $(B)/lib/rf-%,$(rf_programs))
rf_built := $(filter-out $(rf_test_programs),$(rf_programs))
rf_tests := $(patsubst %,$(B)/tests/%,$(UNIT_TESTS))

all: $(rf_built)

test-programs: all $(rf_test_programs)

tests: test-programs $(rf_tests)

check-unit: $(rf_tests)
	@RF_SIDE_BY_SIDE=2 tests/lib/run unit $^

lint: test-programs $(ARCHIVES:%=$(B)/lib/%.a)
	@CC="$(CC)" tests/lint/run

# The default is the directory in which nbdkit searches for plugins.
PLUGINDIR ?= $(shell $(PKG_CONFIG) --variable=plugindir nbdkit)

# $(call rf_install,MODE,DIRECTORY,FILES) installs files and prints one line for each.
define rf_install
$(foreach f,$(3),@printf '  %-7s %s\n' INSTALL $(DESTDIR)$(2)/$(notdir $(f)) && \
	install -D -m $(1) $(f) $(DESTDIR)$(2)/$(notdir $(f))
)
endef

install: all install-lib install-man
	$(call rf_install,0755,$(SBINDIR),$(addprefix $(B)/bin/,ringfenced ringfence-exporter))
	$(call rf_install,0755,$(BINDIR),$(filter $(B)/bin/ringfence,$(rf_built)))
	$(call rf_install,0755,$(LIBEXECDIR),$(filter $(B)/bin/ringfence-fencer $(B)/bin/ringfence-supervisor,$(rf_built)))
	$(call rf_install,0755,$(OCFDIR)/ringfence,tools/integration/agents/ocf/volume)
	$(call rf_install,0755,$(SBINDIR),tools/integration/agents/fence/fence_ringfence)
	$(call rf_install,0755,$(DATADIR)/keepalived,$(addprefix tools/integration/agents/keepalived/,notify leads))
	$(call rf_install_paths,$(DATADIR)/keepalived,keepalived.conf,tools/integration/agents/keepalived/keepalived.conf)
	$(call rf_install,0644,$(DATADIR)/haproxy,tools/integration/agents/haproxy/haproxy.cfg)
	$(call rf_install,0755,$(PLUGINDIR),$(filter $(PLUGINS:%=$(B)/lib/%.so),$(rf_built)))
	$(call rf_install,0644,$(DATADIR),$(addprefix tools/integration/grafana/,ringfence-alerts.yml ringfence-dashboard.json))
	$(call rf_install,0644,$(COMPLETIONDIR),tools/integration/completion/ringfence)
	$(call rf_install,0644,$(DOCDIR),README.md)
	$(call rf_install,0644,$(DATADIR),tools/packaging/ringfence.conf.example)
	$(call rf_install_paths,$(SYSCONFDIR)/needrestart/conf.d,ringfence.conf,tools/packaging/needrestart.conf)
	$(call rf_install_paths,$(SYSCONFDIR)/dpkg/dpkg.cfg.d,ringfence,tools/packaging/dpkg.cfg)
	$(call rf_install,0755,$(DATADIR),tools/packaging/dpkg-hook)
	$(if $(DESTDIR),,@tools/integration/agents/link '$(OCFDIR)' '$(SBINDIR)')

uninstall:
	$(rf_with_make) tools/packaging/uninstall '$(DESTDIR)' '$(SYSCONFDIR)' '$(OCFDIR)' '$(SBINDIR)'

check-install: all
	$(rf_with_make) tests/lib/run install tests/lint/install.sh

clean:
	@rm -rf build

# The archive contains the built manual, so that its users need no pandoc.
dist: man
	@git archive --prefix=ringfence-$(VERSION)/man/built/ $(rf_man_pages:%=--add-file=%) \
		--prefix=ringfence-$(VERSION)/ -o build/ringfence-$(VERSION).tar.gz HEAD
	$(call say,DIST,build/ringfence-$(VERSION).tar.gz)

help:
	@echo 'all            Build the daemon, the tools, the fencer and the nbdkit plugin (default)'
	@echo 'man            Build the manual pages in build/man (needs pandoc; part of all if it is installed)'
	@echo 'install        Install programs and pages (DESTDIR, PREFIX, SBINDIR, LIBEXECDIR, PLUGINDIR)'
	@echo 'install-lvm    Make lvmlockd use ringfence instead of sanlock; see ringfence-pools(7)'
	@echo 'uninstall      Remove the installed files; pass the same variables as for install'
	@echo 'deb, rpm       Build packages in build/deb or build/rpm'
	@echo 'demo           Show three nodes surviving three faults (root); demo-db does so with PostgreSQL'
	@echo 'demo-san       Set up two emulated hosts on an iSCSI array and inject faults (root)'
	@echo 'demo-pool      Share an LVM volume group between two emulated hosts and inject faults (root)'
	@echo 'lint           Check structure, style and the manual, and run static analysis'
	@echo 'check          Run lint and the tests that a change usually needs, in ten minutes (root)'
	@echo 'check-release  Run everything that blocks a release, in 2.5 hours, and write a report (root)'
	@echo 'list-suites    List the suites; each is a target, and QUICK=1 selects its short form'
	@echo 'clean          Remove the build directory'
	@echo
	@echo 'Build variants: CC=clang-22 SAN=address,undefined VARIANT=NAME EXTRA_CFLAGS=FLAGS'
	@echo '.ci/run runs "make check" and a part of each other kind of test. See tests/README.md.'
