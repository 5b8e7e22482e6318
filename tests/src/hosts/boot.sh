#!/bin/sh
# Boots the Debian system in the directory ROOT with systemd-nspawn. Killing this process shuts the system down in
# order.
#
#     boot.sh NAME ROOT CGROUP
#
# NAME is the machine's host name and the name of its network namespace. CGROUP is the directory of an empty cgroup.
# systemd-nspawn hides the real devices from the machine, and makes the kernel's settings read-only for it.
set -eu
export name="$1" root="$2"

# systemd rearranges all the cgroups that it can see. A cgroup namespace hides every cgroup outside CGROUP from it.
# The PID namespace is needed too, because systemd-nspawn takes the cgroup of process 1 for the root.
echo $$ >"$3/cgroup.procs"
# shellcheck disable=SC2016 # The inner shell expands the variables.
exec ip netns exec "$name" unshare --cgroup --pid --mount-proc --kill-child=TERM sh -euc '
  mount -t cgroup2 none /sys/fs/cgroup
  # systemd-nspawn keeps its locks in /run. It comes from ROOT, so the machine that runs the test needs no systemd.
  mount -t tmpfs none /run
  libraries=$root/usr/lib/$(uname -m)-linux-gnu
  LD_LIBRARY_PATH=$libraries:$libraries/systemd exec "$root/usr/bin/systemd-nspawn" --boot --directory="$root" \
    --machine="$name" --keep-unit --register=no --link-journal=no --console=read-only
'
