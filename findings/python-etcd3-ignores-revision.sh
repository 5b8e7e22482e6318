#!/bin/sh
# Software:  python-etcd3 0.12.0, etcd 3.4.23 (Debian 12)
# Expected:  `get_prefix` accepts `revision`, `limit` and `min_mod_revision`, which are fields of etcd's RangeRequest, and
#            raises a TypeError for unknown names. So the three take effect as in etcd's API. The docstring omits them.
# Seen:      Each of them is ignored: the result is always all keys with their newest values. The same fields work in a
#            request that is sent through the client's gRPC stub.
# Cause:     The function that builds the request declares these parameters and never reads them.
# Hurts:     Reads at one revision, which are etcd's way to a consistent view of several prefixes, mix old and new state
#            without an error. In the example 30 of 100 units are counted twice.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
# What python-etcd3 needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s --no-install-recommends 'python3-etcd3=0.12.0*' | awk '/^Inst/ { print $2 }' | grep -vxE 'python3-etcd3' || true)
apt-get download -qq -o APT::Sandbox::User=root $missing 'python3-etcd3=0.12.0*' 'etcd-server=3.4.23*'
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
import etcd3
from etcd3.etcdrpc import RangeRequest

client = etcd3.client("127.0.0.1", int(sys.argv[1]))
put = client.transactions.put

def store(checking, savings):
    client.transaction([], [put("/checking/a", checking), put("/savings/a", savings)], [])

client.put("/savings/b", "0")
store("100", "0")
checking = client.get_prefix_response("/checking/")
revision = checking.header.revision
store("70", "30")

seen = []
for option in [{"revision": revision}, {"limit": 1}, {"min_mod_revision": revision + 1}]:
    stub = [int(kv.value) for kv in client.kvstub.Range(RangeRequest(key=b"/savings/", range_end=b"/savings0", **option)).kvs]
    library = [int(value) for value, _ in client.get_prefix("/savings/", **option)]
    print(option, "stub", stub, "get_prefix", library)
    seen.append((stub, library))
print("total at revision", revision, "according to get_prefix:", int(checking.kvs[0].value) + sum(seen[0][1]))
sys.exit(0 if seen == [([0, 0], [30, 0]), ([30], [30, 0]), ([30], [30, 0])] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 try.py "$port"
