#!/bin/sh
# Software:  etcd 3.4.23 (Debian 12); seen with 3.5.16, too
# Expected:  The JSON gateway accepts the token of a user in the header Authorization (its documentation), and also serves
#            its paths over WebSocket. So a WebSocket with that header acts as the user.
# Seen:      A POST with the header succeeds. The same request over a WebSocket is answered with "user name is empty". With
#            the token in the cookie `token`, it is answered with "invalid auth token".
# Cause:     The proxy for WebSockets does not forward the header. It converts the cookie to "Bearer TOKEN", and etcd takes
#            this whole text for the token.
# Hurts:     A client that watches over WebSocket stops working when users are enabled.
set -eu
dir=$(mktemp -d)
server=
trap 'kill -KILL $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'etcd-server=3.4.23*'
dpkg -x ./*.deb .
npm install --prefix . --silent --no-audit --no-fund ws@8.23.4
set -- $(python3 -c 'import socket
for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]: print("http://%s:%d" % s.getsockname())')
usr/bin/etcd --listen-client-urls="$1" --advertise-client-urls="$1" --listen-peer-urls="$2" 2>server.log &
server=$!
cat >main.mjs <<'END'
import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { WebSocket } from "ws";

const url = process.argv[2];
const post = async (path, body, headers) =>
  (await fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body), headers })).json();
for (let left = 60; left > 0 && !(await fetch(`${url}/health`).catch(() => ({}))).ok; left--) await setTimeout(500);
const root = { name: "root", password: "secret" };
await post("auth/user/add", root);
await post("auth/role/add", { name: "root" });
await post("auth/user/grant", { user: "root", role: "root" });
await post("auth/enable", {});
const { token } = await post("auth/authenticate", root);

const range = { key: btoa("key") };
async function overWebSocket(headers) {
  const socket = new WebSocket(`${url.replace("http", "ws")}/v3/kv/range`, { headers });
  await once(socket, "open");
  socket.send(JSON.stringify(range));
  const [answer] = await once(socket, "message");
  return JSON.parse(answer).message;
}
const seen = {
  post: (await post("kv/range", range, { authorization: token })).message ?? "accepted",
  header: await overWebSocket({ authorization: token }),
  cookie: await overWebSocket({ cookie: `token=${token}` }),
};
console.log(seen);
assert.deepEqual(seen, {
  post: "accepted",
  header: "etcdserver: user name is empty",
  cookie: "etcdserver: invalid auth token",
});
END
node main.mjs "$1"
