# SPDX-License-Identifier: GPL-2.0-or-later
"""Replaces `ringfence --sys map VERB NAME` in containers, which cannot have their own device-mapper.

The loop device /dev/data-map replaces the linear map of a service. A closed map must reject all I/O, because the
next leader may mount the filesystem before this host has unmounted it. An offset beyond the end of the file gives the
device a size of 0 (lo_calculate_size() in drivers/block/loop.c).
"""
import fcntl
import os
import struct
import sys

DEVICE = "/dev/data-map"
# These values are from <linux/loop.h>.
LOOP_SET_STATUS64, LOOP_GET_STATUS64, LOOP_INFO64_BYTES, LO_OFFSET_POSITION = 0x4C04, 0x4C05, 232, 24
CLOSED_OFFSET = 1 << 40


def set_offset(offset: int) -> None:
    with open(DEVICE, "r+b", buffering=0) as device:
        info = bytearray(LOOP_INFO64_BYTES)
        fcntl.ioctl(device, LOOP_GET_STATUS64, info)
        struct.pack_into("=Q", info, LO_OFFSET_POSITION, offset)
        fcntl.ioctl(device, LOOP_SET_STATUS64, info)


def main(verb: str, name: str) -> None:
    link = f"/dev/mapper/{name}"
    # A service can move to another volume, whose map then takes the device over.
    with open("/run/data-map.name", "a+") as owner:
        fcntl.flock(owner, fcntl.LOCK_EX)
        owner.seek(0)
        if verb == "create":
            owner.truncate()
            owner.write(name)
            set_offset(0)
            os.makedirs("/dev/mapper", exist_ok=True)
            os.symlink(DEVICE, link)
        elif verb == "close" and owner.read() == name:
            set_offset(CLOSED_OFFSET)
        elif verb == "remove" and os.path.lexists(link):
            os.unlink(link)


if __name__ == "__main__":
    main(*sys.argv[1:3])
