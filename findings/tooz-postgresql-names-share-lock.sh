#!/bin/sh
# Software:  tooz 3.1.0 with its driver for PostgreSQL, PostgreSQL 15 (Debian 12)
# Expected:  Locks with different names are independent. The advisory locks of PostgreSQL have keys of 64 bits, so
#            collisions of a hash are negligible.
# Seen:      While one member holds the lock "volume-96", another member is refused the lock "volume-270", which has no holder.
#            Among the names "volume-0" to "volume-999", 13 pairs exclude each other.
# Cause:     The driver passes the first two bytes of the MD5 hash as the two 32-bit halves of the key, so there are 65,536
#            locks.
# Hurts:     With one lock per resource, work is refused or delayed because of an unrelated resource. Among 302 names a
#            collision is more likely than not.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -INT $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
# What tooz needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s --no-install-recommends 'python3-tooz=3.1.0*' python3-psycopg2 | awk '/^Inst/ { print $2 }' | grep -vx python3-tooz || true)
apt-get download -qq -o APT::Sandbox::User=root $missing 'python3-tooz=3.1.0*'
# What PostgreSQL needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s --no-install-recommends postgresql-15 | awk '/^Inst/ && $2 ~ /^lib/ { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing postgresql-15
for package in *.deb; do dpkg -x "$package" root; done
export LD_LIBRARY_PATH="$dir/root/usr/lib/x86_64-linux-gnu"
mkdir data
as_user=
if [ "$(id -u)" = 0 ]; then # PostgreSQL does not run as root.
  chmod 755 .
  chown 65534 data
  as_user="setpriv --reuid=65534 --regid=65534 --clear-groups"
fi
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
$as_user root/usr/lib/postgresql/15/bin/initdb --no-sync --no-locale -A trust -U postgres data >/dev/null
$as_user root/usr/lib/postgresql/15/bin/postgres -D data -h 127.0.0.1 -p "$port" -k '' 2>server.log &
server=$!
sleep 2

cat >try.py <<'END'
import collections, hashlib, sys
from tooz import coordination

def member(name):
    coordinator = coordination.get_coordinator("postgresql://postgres@127.0.0.1:%s/postgres" % sys.argv[1], name)
    coordinator.start()
    return coordinator

def independent(held, wanted):
    with first.get_lock(held):
        lock = second.get_lock(wanted)
        acquired = lock.acquire(blocking=False)
        lock.release()
    print("%s is held, %s is acquired: %s" % (held.decode(), wanted.decode(), acquired))
    return acquired

first, second = member(b"first"), member(b"second")
groups = collections.defaultdict(list)
for number in range(1000):
    name = b"volume-%d" % number
    groups[hashlib.md5(name).digest()[:2]].append(name)
refused = [not independent(*names) for names in groups.values() if len(names) == 2]
sys.exit(0 if independent(b"volume-0", b"volume-1") and refused == [True] * 13 else 1)
END
PYTHONPATH=root/usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 try.py "$port"
