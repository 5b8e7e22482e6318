#!/bin/sh
# Software:  python-etcd 0.4.5, etcd 3.4.23 with its v2 API (Debian 12)
# Expected:  `acquire(blocking=False)` that returns False leaves the lock as it was, as with Python's own locks and with
#            kazoo, after which the class is modelled (its docstring).
# Seen:      B is refused while A holds the lock. A releases it. C is refused too, although no client holds the lock:
#            the key of B is now the first in the queue, for another hour.
# Cause:     Each attempt appends a key with `lock_ttl`, 3600 s by default. A refused attempt does not delete it.
# Hurts:     A periodic job that skips its run if the lock is taken stops after one overlap. Each refused run adds
#            another key, so runs that are less than an hour apart keep it stopped. `release()` after a refusal helps.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
# What python-etcd needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s 'python3-etcd=0.4.5*' | awk '/^Inst/ && $2 != "python3-etcd" { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing 'python3-etcd=0.4.5*' 'etcd-server=3.4.23*'
for package in *.deb; do dpkg -x "$package" .; done
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
port=$(free_port)
client=http://127.0.0.1:$port
peer=http://127.0.0.1:$(free_port)
usr/bin/etcd --enable-v2 --data-dir=data --listen-client-urls="$client" --advertise-client-urls="$client" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>server.log &
server=$!
sleep 3

cat >try.py <<'END'
import sys
import etcd

client = etcd.Client(port=int(sys.argv[1]))
a, b, c, d = (etcd.Lock(client, "billing") for _ in range(4))
seen = [a.acquire(blocking=False), b.acquire(blocking=False)]
a.release()
seen.append(c.acquire(blocking=False))
print("A, B, and C after the release by A:", seen)
holders = [lock for lock in (a, b, c) if lock.is_acquired]
print("holders:", holders, "seconds left for the keys:", [key.ttl for key in client.read(a.path).leaves])
b.release()
c.release()
seen.append(d.acquire(blocking=False))
print("D after the refused clients have called release():", seen[-1])
sys.exit(0 if seen == [True, False, False, True] and not holders else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 try.py "$port"
