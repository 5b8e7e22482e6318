#!/bin/sh
# Software:  @logux/core 0.12.1 (npm), synchronization of action logs, with its `MemoryStore`
# Expected:  With `order: "created"`, `each` sorts actions by their time, with or without `index` (`GetOptions`). So
#            replicas with the same actions read the same order.
# Seen:      Two logs receive the same three actions in different orders. Both read the whole log in the same order. Through
#            an index, one of them reads the older of two actions as the newest.
# Cause:     An action that is the newest of its index, but not of the log, is inserted at position -1 of the index, which
#            is before the last entry.
# Hurts:     Replicas that rebuild a record from its index differ after an action has arrived late.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @logux/core@0.12.1

cat >try.mjs <<'END'
import { Log, MemoryStore, toCompat } from "@logux/core";

const indexOf = { 1: "users/1", 2: "users/1", 3: "users/2" };

async function run(arrival) {
  const log = new Log({ nodeId: "reader", store: new MemoryStore() });
  for (const time of arrival) {
    await log.add({ type: "rename" }, { id: `${toCompat(time)} writer`, time, reasons: ["keep"], indexes: [indexOf[time]] });
  }
  const [all, indexed] = [[], []];
  await log.each({ order: "created" }, (_, meta) => void all.push(meta.time));
  await log.each({ order: "created", index: "users/1" }, (_, meta) => void indexed.push(meta.time));
  console.log({ arrival, all, indexed });
  return `${all} ${indexed}`;
}

process.exit((await run([1, 2, 3])) === "3,2,1 2,1" && (await run([1, 3, 2])) === "3,2,1 1,2" ? 0 : 1);
END
timeout 60 node try.mjs
