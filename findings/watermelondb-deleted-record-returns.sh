#!/bin/sh
# Software:  @nozbe/watermelondb 0.28.0 (npm), an offline database with a sync protocol
# Expected:  `markAsDeleted()` deletes a record on the server at the next sync. A pull returns the records created since
#            `lastPulledAt`. That includes those of the last push, which is only "unnecessary" (documentation, "Sync":
#            "Backend" and "Limitations").
# Seen:      With a server built as recommended there, a client creates a record, syncs, deletes it and syncs. The
#            record is back on the client, and the server never gets the deletion. The library logs a message, and
#            `synchronize()` succeeds. With one more sync before the deletion it works.
# Cause:     The pull returns the record as created. The client takes that for the remains of a failed sync, discards
#            its deletion and creates the record again.
# Hurts:     A single client without any failure loses each deletion of a record that was new in its previous sync.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts @nozbe/watermelondb@0.28.0

cat >try.mjs <<'END'
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const { appSchema, Database, Model, tableSchema } = require("@nozbe/watermelondb");
const LokiJSAdapter = require("@nozbe/watermelondb/adapters/lokijs").default;
const { synchronize } = require("@nozbe/watermelondb/sync");
require("@nozbe/watermelondb/utils/common/logger").default.silence();

class Task extends Model {
  static table = "tasks";
}
const schema = appSchema({ version: 1, tables: [tableSchema({ name: "tasks", columns: [] })] });

async function run(dbName, syncsBeforeDeletion) {
  const adapter = new LokiJSAdapter({ dbName, schema, useWebWorker: false, useIncrementalIndexedDB: false });
  const database = new Database({ adapter, modelClasses: [Task] });
  const rows = new Map();
  let clock = 1;
  async function pullChanges({ lastPulledAt }) {
    const tasks = { created: [], updated: [], deleted: [] };
    for (const [id, { createdAt, deletedAt }] of rows) {
      if (deletedAt > lastPulledAt) tasks.deleted.push(id);
      else if (!deletedAt && createdAt > lastPulledAt) tasks.created.push({ id });
    }
    return { changes: { tasks }, timestamp: clock };
  }
  async function pushChanges({ changes }) {
    for (const { id } of changes.tasks.created) rows.set(id, { createdAt: ++clock });
    for (const id of changes.tasks.deleted) rows.get(id).deletedAt = ++clock;
  }
  const sync = () => synchronize({ database, pullChanges, pushChanges });

  const task = await database.write(() => database.get("tasks").create());
  for (let count = 0; count < syncsBeforeDeletion; count++) await sync();
  await database.write(() => task.markAsDeleted());
  await sync();
  await sync();
  const onServer = [...rows.values()].filter((row) => !row.deletedAt).length;
  return `client ${await database.get("tasks").query().fetchCount()}, server ${onServer}`;
}

const seen = { afterTwoSyncs: await run("two", 2), afterOneSync: await run("one", 1) };
console.log("records that remain:", seen);
process.exit(seen.afterTwoSyncs === "client 0, server 0" && seen.afterOneSync === "client 1, server 1" ? 0 : 1);
END
timeout 60 node try.mjs
