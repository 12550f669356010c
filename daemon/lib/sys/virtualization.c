/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects a hypervisor from the processor and the firmware. See virtualization.h. */
#if defined(__x86_64__) || defined(__i386__)
#include <cpuid.h>
#define HAS_CPUID
#endif
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "sysfs.h"
#include "virtualization.h"

#define KVM_ADVICE \
	"The array sees only the hypervisor, so keep the hosts on separate hypervisors."

static bool first_line_contains(const char *path, const char *text)
{
	char line[128];

	return rf_sysfs_read_line(line, sizeof(line), "%s", path) && strstr(line, text);
}

/* The clouds come first, because they run on the hypervisors. cloud-init uses the same signs.
 */
const struct hypervisor *platform_find_hypervisor(const char *sysfs)
{
	static const struct {
		const char *attribute, *text;
		struct hypervisor hypervisor;
	} signs[] = {
		{"sys_vendor", "Amazon EC2", {"AWS", NULL}},
		{"chassis_asset_tag", "7783-7084-3265-9085-8269-3286-77", {"Azure", NULL}},
		{"product_name", "Google Compute Engine", {"Google Cloud", NULL}},
		{"sys_vendor",
		 "VMware",
		 {"VMware", "Use physical RDMs, and keep the hosts on separate ESXi servers."}},
		{"product_name",
		 "Virtual Machine",
		 {"Hyper-V", "Give each host its own virtual Fibre Channel ports, or use iSCSI "
			     "inside the guest."}},
		{"sys_vendor", "QEMU", {"KVM", KVM_ADVICE}},
		{"product_name", "KVM", {"KVM", KVM_ADVICE}},
		{"product_name", "OpenStack", {"KVM", KVM_ADVICE}},
	};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(signs) / sizeof(*signs); i++) {
		snprintf(path, sizeof(path), "%s/class/dmi/id/%s", sysfs, signs[i].attribute);
		if (first_line_contains(path, signs[i].text))
			return &signs[i].hypervisor;
	}
	return NULL;
}

#ifdef HAS_CPUID
/*
 * Bit 31 of ECX in CPUID leaf 1 indicates a hypervisor, and leaf 0x40000000 holds its
 * signature. QEMU without KVM has a signature of its own (systemd, src/basic/virt.c).
 */
enum platform platform_detect(void)
{
	unsigned eax, reg[3];

	if (!__get_cpuid(1, &eax, &reg[0], &reg[1], &reg[2]) || !(reg[1] >> 31))
		return PLATFORM_BARE_METAL;
	__cpuid(0x40000000, eax, reg[0], reg[1], reg[2]);
	return memcmp(reg, "TCGTCGTCGTCG", sizeof(reg)) ? PLATFORM_VIRTUAL : PLATFORM_EMULATED;
}
#else
/* Without CPUID, only the firmware identifies a guest. Emulation cannot be distinguished. */
enum platform platform_detect(void)
{
	static const struct {
		const char *file, *text; /* An empty text matches any content. */
	} signs[] = {
		{"/sys/hypervisor/type", ""},
		{"/proc/device-tree/hypervisor/compatible", ""},
		{"/proc/device-tree/ibm,partition-name", ""},
		{"/proc/device-tree/compatible", "dummy-virt"},
		{"/proc/sysinfo", ""},
		{"/sys/class/dmi/id/product_name", "Virtual"},
	};

	for (size_t i = 0; i < sizeof(signs) / sizeof(*signs); i++)
		if (first_line_contains(signs[i].file, signs[i].text))
			return PLATFORM_VIRTUAL;
	return platform_find_hypervisor("/sys") ? PLATFORM_VIRTUAL : PLATFORM_BARE_METAL;
}
#endif

/*
 * A hypervisor can hide its bit in CPUID, so the firmware must agree. Other architectures have
 * no such bit, and a hypervisor with an unknown name would pass as hardware there.
 */
bool platform_is_certainly_physical(enum platform detected, const char *sysfs)
{
	char text[128];

#ifndef HAS_CPUID
	detected = PLATFORM_VIRTUAL;
#endif
	return detected == PLATFORM_BARE_METAL && !platform_find_hypervisor(sysfs) &&
	       !rf_sysfs_read_line(text, sizeof(text), "%s/hypervisor/type", sysfs) &&
	       rf_sysfs_read_line(text, sizeof(text), "%s/class/dmi/id/sys_vendor", sysfs) &&
	       *text;
}
