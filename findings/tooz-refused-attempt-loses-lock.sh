#!/bin/sh
# Software:  tooz 3.1.0 with its driver for etcd, etcd3gw 2.0.0, etcd 3.4.23 (Debian 12)
# Expected:  Heartbeats keep a lock until it is released. An `acquire(blocking=False)` that returns False changes nothing.
# Seen:      A second thread tries the lock object that the first thread holds, and is refused. After the lock timeout
#            another member acquires the lock. The first one still has `acquired` true, and its heartbeats succeed.
# Cause:     Each attempt stores a new lease in the lock object before it tests the key. Heartbeats then renew that lease,
#            and the lease of the key expires.
# Hurts:     A periodic task that skips its turn while the previous run holds the lock makes that run lose the lock. Two
#            members then work at the same time, without any pause or network fault.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
# What tooz needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s --no-install-recommends 'python3-tooz=3.1.0*' 'python3-etcd3gw=2.0.0*' | awk '/^Inst/ { print $2 }' | grep -vxE 'python3-(tooz|etcd3gw)' || true)
apt-get download -qq -o APT::Sandbox::User=root $missing 'python3-tooz=3.1.0*' 'python3-etcd3gw=2.0.0*' 'etcd-server=3.4.23*'
for package in *.deb; do dpkg -x "$package" .; done
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
port=$(free_port)
client=http://127.0.0.1:$port
peer=http://127.0.0.1:$(free_port)
usr/bin/etcd --data-dir=data --listen-client-urls="$client" --advertise-client-urls="$client" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>server.log &
server=$!
sleep 3

cat >try.py <<'END'
import sys, time
from concurrent.futures import ThreadPoolExecutor
import etcd3gw
from tooz import coordination

# In Debian 12 the function `client` of etcd3gw lacks the argument `api_path` that tooz passes. The class has it.
etcd3gw.client = etcd3gw.Etcd3Client

def member(name):
    url = "etcd3+http://127.0.0.1:%s?api_version=v3&lock_timeout=3" % sys.argv[1]
    coordinator = coordination.get_coordinator(url, name)
    coordinator.start()
    return coordinator

def hold(name, second_thread):
    lock = first.get_lock(name)
    assert lock.acquire(blocking=False)
    if second_thread:
        assert not ThreadPoolExecutor().submit(lock.acquire, blocking=False).result()
    for _ in range(12):
        first.heartbeat()
        time.sleep(0.5)
    holders = [lock.acquired and lock.heartbeat(), second.get_lock(name).acquire(blocking=False)]
    print("%-26s first and second member hold the lock: %s" % (name.decode(), holders))
    return holders

first, second = member(b"first"), member(b"second")
seen = [hold(b"undisturbed", False), hold(b"after-a-refused-attempt", True)]
sys.exit(0 if seen == [[True, False], [True, True]] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 try.py "$port"
