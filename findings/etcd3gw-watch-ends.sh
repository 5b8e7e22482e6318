#!/bin/sh
# Software:  etcd3gw 2.0.0, OpenStack's Python client for etcd, etcd 3.4.23 (Debian 12)
# Expected:  `watch(key)` gives the events of each change of the key (its docstring), or raises an error.
# Seen:      An event with a value of 2,000 bytes is delivered, and is the last: later changes are not reported, and
#            there is no error. With 1,000 bytes the watch goes on. etcd sends all events in both cases.
# Cause:     The client parses each HTTP chunk as a JSON message. After a long message etcd sends the line end as a
#            chunk of its own. The error that this raises ends a thread whose result is never read.
# Hurts:     A service that watches its configuration keeps an old one from the day when the value has grown, for
#            example by a certificate. The change that does it still arrives, so the cause is hard to find.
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
import base64, sys, time
from etcd3gw.client import Etcd3Client
from etcd3gw.watch import Watcher

client = Etcd3Client("127.0.0.1", int(sys.argv[1]), api_path="/v3/")

def observe(size):
    key, seen = "/config/%d" % size, []
    # `client.watch` puts a queue behind this class.
    watcher = Watcher(client, key, lambda event: seen.append(len(event["kv"]["value"])))
    request = {"create_request": {"key": base64.b64encode(key.encode()).decode()}}
    raw = client.session.post(client.get_url("/watch"), json=request, stream=True, timeout=5)
    for length in [1, size, 2, 3]:
        time.sleep(0.3)
        client.put(key, "x" * length)
    time.sleep(1)
    watcher.stop()
    chunks = []
    for chunk in raw.iter_content(chunk_size=None):
        chunks.append(chunk)
        if b"".join(chunks).count(b'"events"') == 4:
            break
    print("values of 1, %d, 2, 3 bytes: reported %s; etcd's chunks %s" % (size, seen, [len(c) for c in chunks]))
    return seen

sys.exit(0 if [observe(1000), observe(2000)] == [[1, 1000, 2, 3], [1, 2000]] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 try.py "$port"
