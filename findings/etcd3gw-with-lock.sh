#!/bin/sh
# Software:  etcd3gw 2.0.0, OpenStack's Python client for etcd, etcd 3.4.23 (Debian 12)
# Expected:  The block of `with client.lock(name):` runs while the lock is held. If the lock is taken, the statement
#            waits or raises an error, as with Python's own locks; its docstring offers this use.
# Seen:      The block runs at once, while another client holds the lock. Leaving it reports nothing either.
# Cause:     `acquire()` tries once and returns False, and `__enter__` drops that result.
# Hurts:     Code that is guarded in this way has no mutual exclusion at all. Tests with one process pass.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
# What etcd3gw needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s 'python3-etcd3gw=2.0.0*' | awk '/^Inst/ && $2 != "python3-etcd3gw" { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing 'python3-etcd3gw=2.0.0*' 'etcd-server=3.4.23*'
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
import sys
from etcd3gw.client import Etcd3Client

def lock():
    return Etcd3Client("127.0.0.1", int(sys.argv[1]), api_path="/v3/").lock("billing", ttl=60)

held = None
with lock() as first:
    with lock() as second:
        held = [first.is_acquired(), second.is_acquired()]
        print("both clients are inside the block; they hold the lock:", held)
sys.exit(0 if held == [True, False] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 try.py "$port"
