# SPDX-License-Identifier: GPL-2.0-or-later
"""Marks a package, so that mypy can follow the relative imports."""
