#!/bin/sh
# Software:  etcd3gw 2.0.0, OpenStack's Python client for etcd, etcd 3.4.23 (Debian 12)
# Expected:  `get_all()` returns all keys of the store (its docstring).
# Seen:      Keys that begin with a slash or a digit are left out: of four keys it returns one.
# Cause:     The start of the range, a zero byte, is encoded in base 64 twice. So the range starts at the text "AA==".
# Hurts:     An export, a migration or a check for leftovers sees an empty or partial store, since keys of etcd usually
#            begin with a slash. The library's own locks do.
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

client = Etcd3Client("127.0.0.1", int(sys.argv[1]), api_path="/v3/")
keys = ["/config/mode", "/services/web", "2026/report", "plain"]
for key in keys:
    client.put(key, "value")
stored = [key for key in keys if client.get(key) == [b"value"]]
listed = [metadata["key"].decode() for _, metadata in client.get_all()]
print("get:    ", stored)
print("get_all:", listed)
sys.exit(0 if stored == keys and listed == ["plain"] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 try.py "$port"
