#!/bin/sh
# Software:  @alcalzone/jsonl-db 4.0.2 (npm), a map with an append-only log
# Expected:  After `close` and `open` the map has the contents that it had before. Compression only removes unnecessary
#            entries from the log (README).
# Seen:      While `compress` writes its copy, the program calls `clear` and sets a new key. The map has only the new key.
#            After `close` and `open` it has only the cleared key. No call reports an error.
# Cause:     Changes during a compression are appended to the copy. A `clear` among them truncates the main file instead,
#            and the later writes go there too. Then the copy replaces the main file.
# Hurts:     A cache that is reset and refilled has its old contents after a restart. With `autoCompress` the program does
#            not control when a compression runs.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @alcalzone/jsonl-db@4.0.2

cat >try.mjs <<'END'
import { JsonlDB } from "@alcalzone/jsonl-db";

async function run(moment) {
  let onSerialize;
  // The serializer changes no value. It only signals that the copy is being written.
  const db = new JsonlDB(`${moment}.jsonl`, { serializer: (_, value) => (onSerialize?.(), value) });
  const reopen = () => db.close().then(() => db.open());
  await db.open();
  db.set("old", 1);
  await reopen();

  const copying = new Promise((resolve) => (onSerialize = resolve));
  const compressed = db.compress();
  await (moment === "during" ? copying : compressed);
  db.clear();
  db.set("new", 2);
  await compressed;

  const before = [...db.keys()];
  await reopen();
  const after = [...db.keys()];
  await db.close();
  console.log(`clear ${moment} the compression: keys`, before, "and after reopening", after);
  return `${before} ${after}`;
}

process.exit((await run("after")) === "new new" && (await run("during")) === "new old" ? 0 : 1);
END
timeout 60 node try.mjs
