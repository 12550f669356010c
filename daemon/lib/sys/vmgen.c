/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Was this machine put back with its memory? See vmgen.h. */
#include <endian.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "uevents.h"
#include "vmgen.h"

/* include/uapi/linux/vmclock-abi.h; all little-endian. */
#define PAGE_BYTES 4096u
#define MAGIC 0x4b4c4356u
#define AT_MAGIC 0
#define AT_FLAGS 24
#define AT_GENERATION 104
#define HAS_GENERATION (1ull << 8)

/* One aligned load: the old value or the new one, whatever the hypervisor is about. */
static uint64_t word(const volatile uint8_t *page, unsigned at)
{
	return le64toh(*(const volatile uint64_t *)(const volatile void *)(page + at));
}

static bool counts(const volatile uint8_t *page)
{
	return (uint32_t)word(page, AT_MAGIC) == MAGIC && word(page, AT_FLAGS) & HAS_GENERATION;
}

static const volatile uint8_t *map_clock(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	void *page = MAP_FAILED;
	uint8_t byte;

	if (fd >= 0 && pread(fd, &byte, 1, PAGE_BYTES - 1) == 1) /* a whole page, or a fault */
		page = mmap(NULL, PAGE_BYTES, PROT_READ, MAP_SHARED, fd, 0);
	if (fd >= 0)
		close(fd);
	if (page == MAP_FAILED)
		return NULL;
	if (counts(page))
		return page;
	munmap(page, PAGE_BYTES);
	return NULL;
}

void rf_vmgen_open(struct rf_vmgen *v, const char *clock)
{
	v->page = map_clock(clock);
	v->began = v->page ? word(v->page, AT_GENERATION) : 0;
	v->events = rf_uevents_open();
}

void rf_vmgen_close(struct rf_vmgen *v)
{
	if (v->page)
		munmap((void *)v->page, PAGE_BYTES);
	if (v->events >= 0)
		close(v->events);
	v->page = NULL;
	v->events = -1;
}

bool rf_vmgen_changed(const struct rf_vmgen *v)
{
	return v->page && word(v->page, AT_GENERATION) != v->began;
}

static bool says_so(const char *event, size_t bytes)
{
	return rf_uevent_says(event, bytes, "NEW_VMGENID=1", true);
}

bool rf_vmgen_heard(const struct rf_vmgen *v)
{
	return rf_uevents_take(v->events, says_so, false); /* of lost ones the page may know */
}
