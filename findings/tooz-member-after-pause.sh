#!/bin/sh
# Software:  tooz 3.1.0, the coordination library of OpenStack, Redis 7.0.15 (Debian 12)
# Expected:  `heartbeat()` keeps the member in its groups (documentation of the method). After a pause that was longer
#            than the timeout it is a member again with the next heartbeat, or the call reports that it is not.
# Seen:      The member is removed when another one lists the group during the pause, and stays out. Its heartbeats go
#            on successfully, for ever.
# Hurts:     A service that was paused once (a live migration, a long garbage collection, Redis away for a moment)
#            gets no work any more, and looks healthy.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
# What tooz needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s 'python3-tooz=3.1.0*' | awk '/^Inst/ { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" \
  libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
LD_LIBRARY_PATH=$dir/usr/lib/x86_64-linux-gnu \
  usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!
sleep 1

cat >try.py <<'END'
import sys, time
from tooz import coordination

def member(name):
    coordinator = coordination.get_coordinator("redis://127.0.0.1:%s?timeout=2" % sys.argv[1], name)
    coordinator.start()
    return coordinator

def members():
    return sorted(name.decode() for name in first.get_members(b"workers").get())

first, second = member(b"first"), member(b"second")
first.create_group(b"workers").get()
first.join_group(b"workers").get()
second.join_group(b"workers").get()
print("at the start:               ", members())
for _ in range(6):
    first.heartbeat()
    time.sleep(0.5)
print("second is paused for 3 s:   ", members())
for _ in range(6):
    first.heartbeat()
    second.heartbeat()
    time.sleep(0.5)
after = members()
print("3 s of heartbeats from both:", after)
sys.exit(0 if after == ["first"] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 try.py "$port"
