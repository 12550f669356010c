# SPDX-License-Identifier: GPL-2.0-or-later
---
galaxy_info:
  author: ringfence maintainers
  description: Create, extend or remove a ringfence cluster
  license: GPL-2.0-or-later
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
