# SPDX-License-Identifier: GPL-2.0-or-later
---
namespace: ringfence
name: ha
version: 0.5.0
description: Set up ringfence clusters without ssh between their hosts
readme: README.md
authors:
  - ringfence maintainers
license:
  - GPL-2.0-or-later
tags:
  - linux
  - storage
