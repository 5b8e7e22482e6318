#!/bin/sh
# Software:  @nats-io/obj 3.4.0, @nats-io/transport-node 3.4.0 (npm), NATS server 2.9.10 (Debian 12)
# Expected:  `update` takes a part of the metadata. With a new name it renames the object, which is then accessible by that
#            name (type declarations).
# Seen:      After `update(name, { name: other })` an object has lost its description and its `metadata`, but has kept its
#            headers. A renamed link is no link any more: it is listed, its target is not recorded, and `get` raises a
#            TypeError.
# Cause:     `update` overwrites `description`, `metadata` and `options` also if the caller has omitted them. The target of
#            a link is a part of `options`.
# Hurts:     A rename reports success and destroys a link, or the attributes that an application has stored with an object.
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
import { Objm } from "@nats-io/obj";
import { connect, headers } from "@nats-io/transport-node";

const store = await new Objm(await connect({ port: Number(process.argv[2]) })).create("files");
async function state(object, link) {
  const info = await store.info(object);
  const seen = {
    description: info.description,
    owner: info.metadata.owner,
    header: info.headers.get("Kind"),
    target: (await store.info(link)).options?.link?.name,
    bytes: await store.getBlob(link).then((blob) => blob.length, (error) => error.name),
    listed: (await store.list()).length,
  };
  console.log(object, link, seen);
  return Object.values(seen).join();
}
const kind = headers();
kind.set("Kind", "text");
await store.putBlob({ name: "draft", description: "March", metadata: { owner: "sales" }, headers: kind }, new Uint8Array(3));
await store.link("latest", await store.putBlob({ name: "release" }, new Uint8Array(5)));
const before = await state("draft", "latest");
await store.update("draft", { name: "report" });
await store.update("latest", { name: "stable" });
const after = await state("report", "stable");
process.exit(before === "March,sales,text,release,5,3" && after === ",,text,,TypeError,3" ? 0 : 1);
END
timeout 60 node try.mjs "$port"
