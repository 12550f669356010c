# SPDX-License-Identifier: GPL-2.0-or-later
# Converts each NAME.SECTION.md in man/ and man/dev/ to a manual page with pandoc. Without pandoc,
# the pages come from man/built, which a source archive contains. Without either, `make` and
# `make install` leave the pages out, and `make man` fails.

PANDOC ?= pandoc

rf_man_pages := $(patsubst %.md,$(B)/%,$(wildcard man/*.[1-8].md man/dev/*.[1-8].md))
# Each NAME=PAGE makes `man NAME` show PAGE. Released units and messages refer to the last four.
rf_man_links := $(shell sed -n 's/^COMMAND.[a-z_]*, "\([a-z-]*\)".*/ringfence-\1.8=ringfence.8/p' tools/cli/commands.def) \
	ringfence-planning.7=ringfence-guide.7 ringfence-tasks.7=ringfence-guide.7 \
	ringfence-health.7=ringfence-services.7 ringfence-watchdog.7=ringfence.conf.5
rf_has_pandoc := $(shell command -v $(PANDOC))
rf_has_manual := $(rf_has_pandoc)$(wildcard man/built)

.PHONY: man install-man

$(rf_man_pages): $(B)/man/%: man/%.md man/manpage.lua man/manpage.template Makefile
	$(if $(rf_has_manual),,$(error Cannot build the manual pages: $(PANDOC) is not installed))
	$(call say,MAN,$@)
	@mkdir -p $(@D)
ifeq ($(rf_has_pandoc),)
	@cp man/built/$(@F) $@
else
	@$(PANDOC) --from gfm-emoji-autolink_bare_uris --to man --wrap none --lua-filter man/manpage.lua \
		--template man/manpage.template --variable version=$(VERSION) --output $@ $<
endif

man: $(rf_man_pages)

ifneq ($(rf_has_manual),)
# The pages are the same in every variant, so only the default build includes them.
all: $(if $(rf_variant),,man)

# The sources name the paths of the packages.
install-man: man
	$(foreach s,1 3 5 7 8,$(call rf_install,0644,$(MANDIR)/man$(s),$(filter %.$(s),$(rf_man_pages))))
	@cd $(DESTDIR)$(MANDIR) && sed -i -e 's,/usr/share/ringfence,$(DATADIR),g' \
		-e 's,/usr/libexec/ringfence,$(LIBEXECDIR),g' \
		-e 's,/usr/share/doc/libringfence\\-dev/examples,$(EXAMPLEDIR),g' \
		$(addprefix man?/,$(notdir $(rf_man_pages)))
	@for link in $(rf_man_links); do name=$${link%=*} page=$${link#*=}; \
		echo ".so man$${page##*.}/$$page" >$(DESTDIR)$(MANDIR)/man$${name##*.}/$$name && \
		chmod 0644 $(DESTDIR)$(MANDIR)/man$${name##*.}/$$name || exit; \
	done
else
install-man:
	@echo 'The manual pages are not installed because $(PANDOC) is missing. Read them in man/.'
endif
