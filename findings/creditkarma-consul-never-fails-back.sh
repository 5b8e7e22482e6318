#!/bin/sh
# Software:  @creditkarma/consul-client 1.0.0 (npm), Consul 1.7.3 (conda-forge)
# Expected:  The client takes a list of addresses in order to fail over (README), so requests succeed while one of the
#            addresses works.
# Seen:      One request is made while both of two addresses are down. Then the first address works again, but all
#            later requests of that client go to the second one and fail. A new client with the same list succeeds.
# Cause:     At the end of the list the position is reset to 0, but the current address stays the last one. The next
#            failure advances to position 1, so the first address is never used again.
# Hurts:     A process that has left its first address once stays without Consul when the others are down.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @creditkarma/consul-client@1.0.0
micromamba create -q -y -p "$dir/consul" -c conda-forge consul=1.7.3 >/dev/null
free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
port=$(free_port)
consul/bin/consul agent -dev -node=test -http-port="$port" -server-port="$(free_port)" -serf-lan-port="$(free_port)" \
  -hcl='ports { dns = -1, grpc = -1, serf_wan = -1 }' -hcl='disable_update_check = true' >server.log 2>&1 &
server=$!
sleep 4

cat >try.mjs <<'END'
import { connect, createServer } from "node:net";
import { once } from "node:events";
import { KvStore } from "@creditkarma/consul-client";

const port = Number(process.argv[2]);
/** Returns one address of the server, which resets connections while it is down. */
async function route() {
  const state = { up: false };
  const proxy = createServer((socket) => {
    if (!state.up) return socket.resetAndDestroy();
    socket.on("error", () => {}).pipe(connect(port, "127.0.0.1").on("error", () => {})).pipe(socket);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return Object.assign(state, { address: `http://127.0.0.1:${proxy.address().port}` });
}
const routes = [await route(), await route()];
const client = () => new KvStore(routes.map(({ address }) => address), { retry: { limit: 0 } });
const read = (store) => store.get({ path: "setting" }).catch(() => "failed");
await new KvStore([`http://127.0.0.1:${port}`]).set({ path: "setting" }, "stored");

const store = client();
const bothDown = await read(store);
routes[0].up = true;
const firstUp = [];
for (let i = 0; i < 5; i++) firstUp.push(await read(store));
const newClient = await read(client());
console.log({ bothDown, firstUp, newClient });
process.exit(firstUp.every((result) => result === "failed") && newClient === "stored" ? 0 : 1);
END
timeout 50 node try.mjs "$port" 2>client.log
