#!/bin/sh
# Software:  @nats-io/obj 3.4.0, @nats-io/transport-node 3.4.0 (npm), NATS server 2.9.10 (Debian 12)
# Expected:  An entry of the object store describes stored chunks, from which all its bytes can be read (ADR-20 of NATS,
#            type declarations). So after a failed `put` the name has the old or the new content.
# Seen:      An object is replaced, and the connection breaks in place of the last acknowledgement. `put` fails. `info` and
#            `list` show the new version with its size and digest, but none of its chunks exist. The old entry is gone.
# Cause:     After any error `put` purges the chunks that it has written, also if the server has stored the entry for them.
# Hurts:     One lost reply destroys an object that was intact, while listings show it as complete. The old chunks still
#            take space, and no entry refers to them.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @nats-io/obj@3.4.0 @nats-io/transport-node@3.4.0
apt-get download -qq -o APT::Sandbox::User=root 'nats-server=2.9.10*'
dpkg -x nats-server*.deb .
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
usr/sbin/nats-server --jetstream --store_dir data --addr 127.0.0.1 --port "$port" 2>server.log &
server=$!
sleep 2

cat >try.mjs <<'END'
import { once } from "node:events";
import net from "node:net";
import { Objm } from "@nats-io/obj";
import { connect } from "@nats-io/transport-node";

const port = Number(process.argv[2]);
const store = await new Objm(await connect({ port })).create("files");
async function state() {
  const { size, chunks, nuid } = await store.info("report");
  const { subjects } = (await store.status({ subjects_filter: ">" })).streamInfo.state;
  const listed = (await store.list()).map((entry) => entry.size);
  return { size, chunks, stored: subjects[`$O.files.C.${nuid}`] ?? 0, listed, bytesInBucket: (await store.status()).size };
}

// Closes the connection once, in place of the reply to the message that has the entry of an object.
let lost = false;
const proxy = net.createServer((client) => {
  const server = net.connect(port, "127.0.0.1");
  let entrySent = false;
  client.on("error", () => {}).pipe(server.on("error", () => {}));
  client.on("data", (bytes) => (entrySent ||= bytes.includes("PUB $O.files.M.")));
  server.on("data", (bytes) => {
    if (lost || !entrySent || !bytes.includes('"seq"')) return void client.write(bytes);
    lost = true;
    for (const socket of [client, server]) socket.destroy();
  });
});
await once(proxy.listen(0, "127.0.0.1"), "listening");
const writer = await new Objm(await connect({ port: proxy.address().port, reconnectTimeWait: 100 })).open("files");

await store.putBlob({ name: "report" }, new Uint8Array(200_000));
const before = await state();
const error = await writer.putBlob({ name: "report" }, new Uint8Array(300_000)).then(() => null, String);
const after = await state();
console.log({ before, error, after });
const destroyed = after.size === 300_000 && after.chunks === 3 && after.stored === 0 && `${after.listed}` === "300000";
process.exit(before.stored === 2 && lost && error && destroyed && after.bytesInBucket > 200_000 ? 0 : 1);
END
timeout 60 node try.mjs "$port"
