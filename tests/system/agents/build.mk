# SPDX-License-Identifier: GPL-2.0-or-later
# Tests the agents with Debian's Pacemaker and keepalived, in namespaces.

# The longest tests start first.
AGENT_TESTS := \
	tests/system/agents/pacemaker-failover.sh \
	tests/system/agents/pacemaker-split.sh \
	tests/system/agents/ocf-agent.sh \
	tests/system/agents/fence-agent.sh \
	tests/system/agents/keepalived.sh \
	tests/system/agents/keepalived-clients.sh \
	tests/system/agents/keepalived-restart.sh \
	tests/system/agents/haproxy.sh

.PHONY: check-agents

check-agents: test-programs
	$(rf_with_make) RF_SIDE_BY_SIDE=3 tests/lib/run agents $(AGENT_TESTS)
