#!/bin/sh
# Software:  python-consul2 0.1.5 (Debian 12), Consul 1.7.3 (conda-forge)
# Expected:  A client that is created with `dc` works with that datacenter (docstring of the constructor), as Consul's
#            API allows for keys and for transactions.
# Seen:      `kv.put` writes to the given datacenter, but `txn.put` of the same client writes to the datacenter of the
#            agent, and succeeds. The client cannot read its own write.
# Cause:     `txn.put` does not send the parameter `dc`.
# Hurts:     A transaction that is meant for one datacenter overwrites or deletes the keys of another one.
set -eu
dir=$(mktemp -d)
servers=
trap 'kill $servers 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
missing=$(apt-get install -s 'python3-consul2=0.1.5*' | awk '/^Inst/ && $2 != "python3-consul2" { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing 'python3-consul2=0.1.5*'
for package in *.deb; do dpkg -x "$package" .; done
micromamba create -q -y -p "$dir/server" -c conda-forge consul=1.7.3 >/dev/null
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
first=$(free_port)
wan=$first
for name in remote local; do
  port=$(free_port)
  server/bin/consul agent -dev -node=$name -datacenter=$name -http-port="$port" -server-port="$(free_port)" \
    -serf-lan-port="$(free_port)" -serf-wan-port="$wan" -retry-join-wan="127.0.0.1:$first" -retry-interval-wan=1s \
    -hcl='ports { dns = -1, grpc = -1 }' -hcl='disable_update_check = true' >$name.log 2>&1 &
  servers="$servers $!"
  wan=$(free_port)
done

cat >try.py <<'END'
import base64, contextlib, sys, time
from consul import Consul

clients = {name: Consul(port=int(sys.argv[1]), dc=name) for name in ("local", "remote")}
while True:
    with contextlib.suppress(Exception):
        if all(client.kv.put("ready", "yes") for client in clients.values()):
            break
    time.sleep(0.5)

clients["remote"].kv.put("by-put", "value")
clients["remote"].txn.put([{"KV": {"Verb": "set", "Key": "by-txn", "Value": base64.b64encode(b"value").decode()}}])
seen = {name: client.kv.get("by-", keys=True)[1] for name, client in clients.items()}
print("keys in each datacenter, both written by the client for 'remote':", seen)
sys.exit(0 if seen == {"local": ["by-txn"], "remote": ["by-put"]} else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 50 /usr/bin/python3 try.py "$port"
