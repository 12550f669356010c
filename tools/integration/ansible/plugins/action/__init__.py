# SPDX-License-Identifier: GPL-2.0-or-later
"""Contains the action plugins, which run on the controller."""
