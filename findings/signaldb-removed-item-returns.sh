#!/bin/sh
# Software:  @signaldb/sync 1.3.1, @signaldb/core 1.8.1 (npm), a local-first database
# Expected:  A local removal is pushed to the server at the next sync.
# Seen:      The server removes an item and later has one with the same id again. The client removes that item. The removal
#            is never pushed, and the next sync restores the item on the client. No changes are concurrent.
# Cause:     A marker distinguishes each change that a sync applies from local changes. The marker of a removal is never
#            deleted, so later local removals of that id count as remote.
# Hurts:     A running client cannot delete an item that another device has deleted and restored.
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

async function run(recreated) {
  const { server, client, sync } = connect();
  for (const present of recreated ? [true, false, true] : [true]) {
    if (present) server.set("a", { id: "a" });
    else server.delete("a");
    await sync();
  }
  let attempts = 0;
  for (; attempts < 3 && client.findOne({ id: "a" }); attempts++) {
    client.removeOne({ id: "a" });
    await sync();
  }
  const seen = { recreated, attempts, onServer: server.size, onClient: client.find().count() };
  console.log(seen);
  return `${seen.attempts} ${seen.onServer} ${seen.onClient}`;
}

process.exit((await run(false)) === "1 0 0" && (await run(true)) === "3 1 1" ? 0 : 1);
END
timeout 60 node try.mjs
