#!/bin/sh
# Software:  etcd3 1.1.2 with @grpc/grpc-js 1.14.7, etcd 3.4.23 (Debian 12), and two builds of Node: 26.10.0 with
#            nghttp2 1.68.1, and 26.15.1 with nghttp2 1.71.0. The second one must be the `node` on the PATH.
# Expected:  An import that starts all its puts at once, with `Promise.all`, writes all its keys.
# Seen:      With nghttp2 1.68.1 it does. With 1.71.0, 4,000 puts succeed, but 6,000 all fail with "14 UNAVAILABLE: Write
#            error: Flooding was detected in this HTTP/2 session", and none is written.
# Cause:     nghttp2 now closes a connection whose own queue of outgoing frames has more than 5,000 entries. grpc-js opens
#            a stream for each call at once, so the client trips over its own limit, and the server has no part in it.
# Hurts:     A bulk load stops working after a minor update of Node, with a message that seems to blame the server.
set -eu
[ "$(node -p process.versions.nghttp2)" = 1.71.0 ] || { echo "this needs a Node with nghttp2 1.71.0" >&2; exit 1; }
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'etcd-server=3.4.23*'
dpkg -x ./*.deb .
npm install --silent --prefix . etcd3@1.1.2 @grpc/grpc-js@1.14.7
micromamba create -qy -p "$dir/older" -c conda-forge nodejs=26.10.0 libnghttp2=1.68.1 >/dev/null
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
client=http://127.0.0.1:$(free_port)
peer=http://127.0.0.1:$(free_port)
usr/bin/etcd --data-dir=data --listen-client-urls="$client" --advertise-client-urls="$client" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>server.log &
server=$!
curl -sf --retry 30 --retry-all-errors --retry-delay 1 "$client/health" >/dev/null

cat >import.mjs <<'END'
import { Etcd3 } from "etcd3";

const [hosts, count] = process.argv.slice(2);
const prefix = `${process.pid}/`;
const [writer, reader] = [1, 2].map(() => new Etcd3({ hosts }));
const puts = Array.from({ length: Number(count) }, (_, i) => writer.put(prefix + i).value("x").exec());
const refused = (await Promise.allSettled(puts)).filter(({ reason }) => /Flooding was detected/.test(reason?.message));
console.log(`${await reader.getAll().prefix(prefix).count()} written, ${refused.length} refused`);
process.exit();
END
load() { timeout 60 "$1" import.mjs "$client" "$2"; }
seen="1.68.1: $(load older/bin/node 6000); 1.71.0: $(load node 4000); 1.71.0: $(load node 6000)"
echo "$seen"
[ "$seen" = "1.68.1: 6000 written, 0 refused; 1.71.0: 4000 written, 0 refused; 1.71.0: 0 written, 6000 refused" ]
