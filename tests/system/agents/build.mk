# SPDX-License-Identifier: GPL-2.0-or-later
# The agents under Debian's own Pacemaker and keepalived, in namespaces.

AGENT_TESTS := \
	tests/system/agents/keepalived.sh \
	tests/system/agents/keepalived-clients.sh \
	tests/system/agents/haproxy.sh \
	tests/system/agents/volume.sh

# Without Pacemaker: what it would ask.
E2E_TESTS += \
	tests/e2e/fence-agent.sh

.PHONY: check-agents

check-agents: all
	$(rf_with_make) tests/lib/run agents $(AGENT_TESTS)
