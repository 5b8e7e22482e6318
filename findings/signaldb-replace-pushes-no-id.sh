#!/bin/sh
# Software:  @signaldb/sync 1.3.1, @signaldb/core 1.8.1 (npm), a local-first database
# Expected:  `replaceOne` keeps the id of the item if the replacement has none (its type makes the id optional), and a sync
#            pushes the item as modified.
# Seen:      The local item keeps its id. The sync then removes that id from the server and adds an item without an id.
#            With the id in the replacement, the sync modifies the item.
# Cause:     The sync replays the replacement on its own copy of the item, and does not restore the id there.
# Hurts:     An edit on one device deletes the record on the server, and references to its id dangle.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @signaldb/core@1.8.1 @signaldb/sync@1.3.1

cat >try.mjs <<'END'
import { Collection } from "@signaldb/core";
import { SyncManager } from "@signaldb/sync";

function connect() {
  const [server, client] = [new Map(), new Collection()];
  const manager = new SyncManager({
    autostart: false,
    pull: async () => ({ items: structuredClone([...server.values()]) }),
    push: async (_, { changes }) => {
      for (const item of [...changes.added, ...changes.modified]) server.set(item.id, structuredClone(item));
      for (const item of changes.removed) server.delete(item.id);
    },
  });
  manager.addCollection(client, { name: "items" });
  return { server, client, sync: () => manager.sync("items") };
}

async function run(replacement) {
  const { server, client, sync } = connect();
  client.insert({ id: "a", text: "old" });
  await sync();
  client.replaceOne({ id: "a" }, replacement);
  const local = client.find().fetch();
  await sync();
  console.log(JSON.stringify({ replacement, local, server: [...server.values()] }));
  return local[0].id === "a" && [...server.values()].map((item) => `${item.id} ${item.text}`).join();
}

process.exit((await run({ id: "a", text: "new" })) === "a new" && (await run({ text: "new" })) === "undefined new" ? 0 : 1);
END
timeout 60 node try.mjs
