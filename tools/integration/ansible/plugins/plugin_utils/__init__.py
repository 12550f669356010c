# SPDX-License-Identifier: GPL-2.0-or-later
"""Contains the code that the plugins share."""
