# SPDX-License-Identifier: GPL-2.0-or-later
"""Contains the plugins of the collection ringfence.ha."""
