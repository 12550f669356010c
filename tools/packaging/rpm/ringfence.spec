# SPDX-License-Identifier: GPL-2.0-or-later
#
# This spec file serves RHEL, Fedora and SUSE. It requires libraries by their pkg-config names, and
# its scriptlets avoid macros that differ between distributions. tools/packaging/common/paths
# assigns the files to the packages.

# Disable link-time optimisation, because it defeats the linker's symbol wrapping.
%global _lto_cflags %{nil}
# The private library of ringfence-lvm must not satisfy a dependency on sanlock.
%global __provides_exclude_from ^%{_libdir}/ringfence/lvm/
%global units ringfence-exporter.service ringfenced.service
# RHEL has libsodium only in EPEL, which many sites forbid on their servers.
%if 0%{?fedora} || 0%{?suse_version}
%bcond_with static_sodium
%else
%bcond_without static_sodium
%endif
# A new warning from an untested compiler must not fail the build. The archive contains the manual.
%global make_flags EXTRA_CFLAGS=-Wno-error PANDOC=no-pandoc %{?with_static_sodium:STATIC_SODIUM=1}

Name:           ringfence
Version:        0.5.0
Release:        1%{?dist}
Summary:        Leader election and fencing for shared block devices
License:        GPL-2.0-or-later
Source0:        %{name}-%{version}.tar.gz
BuildRequires:  (gcc >= 16 or clang >= 22)
BuildRequires:  glibc-devel >= 2.34
BuildRequires:  make
BuildRequires:  pkgconfig(blkid)
BuildRequires:  pkgconfig(devmapper)
BuildRequires:  pkgconfig(inih)
BuildRequires:  pkgconfig(json-c)
BuildRequires:  pkgconfig(libmicrohttpd)
BuildRequires:  pkgconfig(libmnl)
BuildRequires:  pkgconfig(libnbd)
BuildRequires:  pkgconfig(libsodium)
BuildRequires:  pkgconfig(libsystemd)
BuildRequires:  pkgconfig(liburing) >= 2.3
BuildRequires:  pkgconfig(mount)
BuildRequires:  pkgconfig(nbdkit)
BuildRequires:  pkgconfig(smartcols)
%if %{with static_sodium}
BuildRequires:  libsodium-static
%endif
Requires(pre):  coreutils, grep, sed
Requires:       device-mapper
Requires:       e2fsprogs
Requires:       (iproute or iproute2)
Requires:       kmod
Requires:       openssh-clients
Requires:       util-linux
Requires:       xfsprogs
Recommends:     iputils
Recommends:     systemd
OrderWithRequires: systemd

%description
ringfence prevents split brain on hosts that share a block device. The hosts
elect one leader per volume through a quorum area on the shared disk. Each
leadership has an epoch number, and a fence rejects writes from older epochs.

This package contains the daemon, its fencing helper, the service supervisor,
the metrics exporter and the administration command.
Install it on every node.

%package -n libringfence0
Summary:        Client library for ringfence volume leadership
License:        LGPL-2.1-or-later
Requires(pre):  coreutils, grep, sed

%description -n libringfence0
libringfence lets a program wait until its host leads a ringfence volume and
detect when the leadership is lost. The program can also store state and a list
of unfinished work for the next leader.

%package -n libringfence-devel
Summary:        Development files for libringfence
License:        LGPL-2.1-or-later AND (GPL-2.0-only OR BSD-2-Clause)
Requires:       libringfence0%{?_isa} = %{version}-%{release}

%description -n libringfence-devel
This package contains the header, the static library and the manual pages that
are needed to build programs with libringfence.

%package dkms
Summary:        Device-mapper write gate for ringfence (DKMS source)
License:        GPL-2.0-only
BuildArch:      noarch
Requires:       dkms
Requires(preun): dkms
Requires(pre):  coreutils, grep, sed

%description dkms
The dm-ringfence kernel module accepts writes to a shared volume only while
this host owns the current epoch and its lease has not expired. It enforces
this even if the ringfence daemon hangs or crashes.

%package -n nbdkit-plugin-ringfence
Summary:        Plugin for nbdkit that fences ringfence volumes
Requires:       nbdkit-server
Requires(pre):  coreutils, grep, sed

%description -n nbdkit-plugin-ringfence
This plugin exports shared volumes over NBD and rejects writes from old epochs.
It reads the current epoch directly from the quorum area, so a former leader
cannot write even after it was paused or disconnected.

%package lvm
Summary:        Locking and fencing for shared LVM volume groups
Requires:       %{name} >= %{version}-%{release}
Recommends:     jq, lvm2-lockd
Requires(pre):  coreutils, grep, sed

%description lvm
This package makes lvmlockd use the locks of a ringfence pool instead of
sanlock. A failed host is fenced at the array, and no host is reset.

While the package is installed, lvmlockd cannot start volume groups that were
created with sanlock. Other programs continue to use the system's sanlock.

%package agents
Summary:        Integration of ringfence with Pacemaker, keepalived and HAProxy
BuildArch:      noarch
Requires:       %{name} >= %{version}-%{release}
Suggests:       pacemaker
Suggests:       keepalived
Requires(pre):  coreutils, grep, sed

%description agents
This package contains the promotable resource agent ocf:ringfence:volume and
the fence agent fence_ringfence for Pacemaker. It also contains example
configurations for keepalived and HAProxy.

%package ansible
Summary:        Ansible role that sets up ringfence clusters
BuildArch:      noarch
Recommends:     ansible-core

%description ansible
The role ringfence.ha.cluster creates, extends and removes clusters whose hosts
cannot log in to each other. Install this package on the Ansible controller.

%prep
%setup -q

%build
%set_build_flags
%make_build all man %{make_flags}

%install
%make_install install-dkms install-lvm %{make_flags} PREFIX=%{_prefix} LIBDIR=%{_libdir} \
    PLUGINDIR=%{_libdir}/nbdkit/plugins EXAMPLEDIR=%{_datadir}/doc/libringfence-devel/examples
# rpm reads the dependencies of a library only if it is executable.
chmod 755 %{buildroot}%{_libdir}/libringfence.so.%{version} %{buildroot}%{_libdir}/ringfence/lvm/*
mkdir -p %{buildroot}%{_sysconfdir}/ringfence/conf.d
tools/packaging/rpm/files %{buildroot} %{_libdir}
for package in ringfence ringfence-lvm; do
    tools/packaging/common/print-upgrade-check $package %{version} build/bin/ringfence-parse-config >$package.pre
done
for package in libringfence0 ringfence-dkms nbdkit-plugin-ringfence ringfence-agents; do
    tools/packaging/common/print-upgrade-check $package %{version} >$package.pre
done

%check
%make_build build/bin/rf-scenario %{make_flags}
build/bin/rf-scenario tests/sim/scenario/*.txt

%pre -f ringfence.pre

%pre -n libringfence0 -f libringfence0.pre

%pre dkms -f ringfence-dkms.pre

%pre -n nbdkit-plugin-ringfence -f nbdkit-plugin-ringfence.pre

%pre lvm -f ringfence-lvm.pre

%pre agents -f ringfence-agents.pre

%post
%{_datadir}/ringfence/selinux/load || :
if command -v systemctl >/dev/null; then
    systemd-sysusers ringfence.conf || :
    systemd-tmpfiles --create ringfence.conf || :
    [ "$1" -ne 1 ] || systemctl --no-reload preset %{units} || :
fi

%preun
[ "$1" -ne 0 ] || %{_datadir}/ringfence/selinux/load --remove || :
if [ "$1" -eq 0 ] && command -v systemctl >/dev/null; then
    systemctl --no-reload disable %{units} || :
    [ ! -d /run/systemd/system ] || systemctl stop %{units} || :
    # The daemon needs the supervisor to stop the services.
    [ ! -d /run/systemd/system ] || systemctl stop ringfence-supervisor.service || :
    # Remove the gates while the programs that do so are still installed.
    [ ! -d /run/systemd/system ] || systemctl stop ringfence-gates.service || :
fi

%postun
if [ "$1" -eq 0 ]; then
    # Make the mount points of the services writable again.
    findmnt --raw --noheadings --types tmpfs --output SOURCE,TARGET | sed -n 's/^ringfence-absent:[^ ]* //p' |
        xargs -r umount --lazy || :
    cat /var/lib/ringfence/mount-points/* 2>/dev/null | xargs -r -d '\n' chattr -f -R -i || :
    rm -rf /var/lib/ringfence/mount-points
fi
[ "$1" -ne 0 ] || [ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%posttrans
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || :
udevadm control --reload 2>/dev/null || :
systemctl try-restart ringfence-exporter.service || :
systemctl -q is-active ringfenced.service || exit 0
# This check also covers the key file and the quorum disks. If it fails, leave the old daemon running.
why=$(ringfenced --check-config 2>&1)
if [ $? -eq 78 ] && ! ringfenced --check-config -c /var/lib/ringfence/config-last-valid >/dev/null 2>&1; then
    echo "ringfenced was not restarted because the new version rejects the configuration:" >&2
    echo "$why" >&2
    echo "The old daemon is still running. Fix the configuration, then run: systemctl restart ringfenced" >&2
else
    # In a common restart, the daemon would stay stopped until the supervisor has restarted.
    systemctl try-restart ringfence-supervisor.service || :
    systemctl try-restart ringfenced.service || :
fi

%post -n libringfence0 -p /sbin/ldconfig

%postun -n libringfence0 -p /sbin/ldconfig

%preun dkms
dkms remove -m ringfence -v %{version} --all || :

%posttrans dkms
# Install the module last, because the replaced package removes its module, which may have the
# same version.
dkms add -m ringfence -v %{version} || :
dkms install -m ringfence -v %{version} ||
    echo "Failed to build dm-ringfence. It needs Linux 6.1 or later and the kernel headers (kernel-devel)." >&2

%post -n nbdkit-plugin-ringfence
# An upgrade does not restart the NBD server, because that would disconnect all its clients.
if [ "$1" -eq 1 ] && command -v systemctl >/dev/null; then
    systemctl --no-reload preset ringfence-target.service || :
fi

%preun -n nbdkit-plugin-ringfence
if [ "$1" -eq 0 ] && command -v systemctl >/dev/null; then
    systemctl --no-reload disable ringfence-target.service || :
    [ ! -d /run/systemd/system ] || systemctl stop ringfence-target.service || :
fi

%postun -n nbdkit-plugin-ringfence
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%preun lvm
[ "$1" -ne 0 ] || [ ! -d /run/systemd/system ] || systemctl stop ringfence-lvm.service || :

%postun lvm
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || :
# After an upgrade, restart lvmlockd if it uses ringfence. It keeps its locks.
! systemctl -q is-active ringfence-lvm.service || systemctl try-restart lvmlockd.service || :

%posttrans lvm
[ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%files -f ringfence.files
%license LICENSE
%dir %{_sysconfdir}/ringfence/conf.d
%ghost %dir %attr(0755,root,root) /run/ringfence
%ghost %dir %attr(0755,root,root) /var/lib/ringfence

%files -n libringfence0 -f libringfence0.files
%license LICENSE

%files -n libringfence-devel -f libringfence-dev.files

%files dkms -f ringfence-dkms.files
%license LICENSE

%files -n nbdkit-plugin-ringfence -f nbdkit-plugin-ringfence.files
%license LICENSE

%files lvm -f ringfence-lvm.files

%files agents -f ringfence-agents.files

%files ansible -f ringfence-ansible.files

%changelog
* Sat Jan 09 2027 ringfence maintainers <ringfence@example.org> - 0.5.0-1
- See ringfence-upgrade(7) for the changes that affect administrators.

* Fri Jan 01 2027 ringfence maintainers <ringfence@example.org> - 0.4.0-1
- See ringfence-upgrade(7) for the changes that affect administrators.

* Wed Dec 30 2026 ringfence maintainers <ringfence@example.org> - 0.3.0-1
- See ringfence-upgrade(7) for the changes that affect administrators.

* Sat Dec 26 2026 ringfence maintainers <ringfence@example.org> - 0.2.0-1
- See ringfence-upgrade(7) for the changes that affect administrators.

* Sun Nov 29 2026 ringfence maintainers <ringfence@example.org> - 0.1.0-1
- First packages.
