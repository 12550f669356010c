# SPDX-License-Identifier: GPL-2.0-or-later
#
# For RHEL, Fedora and SUSE alike: libraries are asked for by their names in pkg-config, and
# the scriptlets spell out what each family has other macros for. Which package gets a file
# stands in tools/packaging/common/paths.

# The build wraps symbols with the linker, which link-time optimisation undoes.
%global _lto_cflags %{nil}
%global units ringfence-exporter.service ringfenced.service

Name:           ringfence
Version:        0.1.0
Release:        1%{?dist}
Summary:        Leader election and fencing for shared block devices
License:        GPL-2.0-or-later
Source0:        %{name}-%{version}.tar.gz
BuildRequires:  gcc
BuildRequires:  glibc-devel >= 2.34
BuildRequires:  make
BuildRequires:  pandoc
BuildRequires:  pkgconfig(blkid)
BuildRequires:  pkgconfig(devmapper)
BuildRequires:  pkgconfig(inih)
BuildRequires:  pkgconfig(json-c)
BuildRequires:  pkgconfig(libmicrohttpd)
BuildRequires:  pkgconfig(libnbd)
BuildRequires:  pkgconfig(libsodium)
BuildRequires:  pkgconfig(libsystemd)
BuildRequires:  pkgconfig(liburing) >= 2.3
BuildRequires:  pkgconfig(nbdkit)
BuildRequires:  pkgconfig(smartcols)
Recommends:     systemd
OrderWithRequires: systemd

%description
Hosts that share a block device elect one leader per volume, by multicast and
a quorum area on the disk itself. The epoch of the leader goes into a reserved
sector, and whoever comes with an older epoch is refused.

This package has the daemon of a host, its helper that talks to the fence, and
the tool that formats, inspects and steers.

%package -n libringfence0
Summary:        Lead a block device that ringfence protects, from a program
License:        LGPL-2.1-or-later

%description -n libringfence0
The library joins the daemon of the host, acquires the leadership of a
volume, and says when it is lost. It keeps state and unfinished work for the
next leader.

%package -n libringfence-devel
Summary:        Headers of libringfence and of the formats of ringfence
License:        LGPL-2.1-or-later AND (GPL-2.0-only OR BSD-2-Clause)
Requires:       libringfence0%{?_isa} = %{version}-%{release}

%description -n libringfence-devel
The library's header and its link, and the headers that describe the quorum
area, the datagrams, the control socket and the kernel gate.

%package dkms
Summary:        Device-mapper gate of ringfence, module source for dkms
License:        GPL-2.0-only
BuildArch:      noarch
Requires:       dkms
Requires(preun): dkms

%description dkms
The target "ringfence" lets writes through only until the deadline of a lease,
and only while the quorum area names this host. It holds with the daemon dead.

%package -n nbdkit-plugin-ringfence
Summary:        Fence of ringfence at a software target
Requires:       nbdkit-server

%description -n nbdkit-plugin-ringfence
nbdkit exports the volume and refuses what comes with an old epoch. The plugin
reads the quorum area itself and trusts no host: one that was paused for an
hour, or that was never told, cannot write when it comes back.

%package agents
Summary:        Agents of ringfence for cluster managers
BuildArch:      noarch
Requires:       %{name} >= %{version}-%{release}
Suggests:       pacemaker
Suggests:       keepalived

%description agents
The promotable resource agent ocf:ringfence:volume and the fence agent
fence_ringfence for Pacemaker, and a configuration of keepalived.

%prep
%setup -q

%build
%set_build_flags
# A warning of a compiler that we have not seen is no reason to go without packages.
%make_build all man EXTRA_CFLAGS=-Wno-error

%install
%make_install install-dkms PREFIX=%{_prefix} LIBDIR=%{_libdir} \
    PLUGINDIR=%{_libdir}/nbdkit/plugins EXAMPLEDIR=%{_datadir}/doc/libringfence-devel/examples
# rpm reads the dependencies of a library only if it is executable.
chmod 755 %{buildroot}%{_libdir}/libringfence.so.%{version}
mkdir -p %{buildroot}%{_sysconfdir}/ringfence/conf.d
tools/packaging/rpm/files %{buildroot} %{_libdir}

%check
build/bin/rf-scenario tests/sim/scenario/*.txt

%post
if command -v systemctl >/dev/null; then
    systemd-sysusers ringfence.conf || :
    systemd-tmpfiles --create ringfence.conf || :
    [ "$1" -ne 1 ] || systemctl --no-reload preset %{units} || :
fi

%preun
if [ "$1" -eq 0 ] && command -v systemctl >/dev/null; then
    systemctl --no-reload disable %{units} || :
    [ ! -d /run/systemd/system ] || systemctl stop %{units} || :
fi

%postun
[ "$1" -ne 0 ] || [ ! -d /run/systemd/system ] || systemctl daemon-reload || :

%posttrans
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || :
udevadm control --reload 2>/dev/null || :
systemctl try-restart ringfence-exporter.service || :
systemctl -q is-active ringfenced.service || exit 0
# One whose configuration the new version refuses would not come back: it goes on as it is.
why=$(ringfenced --check-config 2>&1)
if [ $? -eq 78 ]; then
    echo "ringfenced is not restarted, this version refuses its configuration:" >&2
    echo "$why" >&2
else
    systemctl try-restart ringfenced.service || :
fi

%post -n libringfence0 -p /sbin/ldconfig

%postun -n libringfence0 -p /sbin/ldconfig

%preun dkms
dkms remove -m ringfence -v %{version} --all || :

%posttrans dkms
# Only now: the package that this one replaces has removed its module, maybe of this version.
dkms add -m ringfence -v %{version} || :
dkms install -m ringfence -v %{version} ||
    echo "dm-ringfence is not built: it needs Linux 6.1 or later and its headers (kernel-devel)" >&2

%post -n nbdkit-plugin-ringfence
# An upgrade does not restart it: every host would lose its volumes at the same time.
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

%files agents -f ringfence-agents.files

%changelog
* Sun Nov 29 2026 ringfence maintainers <ringfence@example.org> - 0.1.0-1
- First packages.
