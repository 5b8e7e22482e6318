#!/bin/sh
# Software:  @alcalzone/jsonl-db 4.0.2 (npm), a map with an append-only log
# Expected:  With `ignoreReadErrors`, invalid lines are ignored (README). So a crash in the middle of an update costs that
#            update, and the key keeps its previous value.
# Seen:      The log has a complete line for a key, and then a torn one. After `open` the key is missing. After `compress`
#            the complete line is gone from the file too. Without the torn line the key has its previous value.
# Cause:     `open` selects the last line of each key by its prefix, and only then parses the selected lines.
# Hurts:     A crash during an update deletes a record that has long been on disk. Without the option, `open` rejects.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @alcalzone/jsonl-db@4.0.2

cat >try.mjs <<'END'
import { readFileSync, statSync, truncateSync } from "node:fs";
import { JsonlDB } from "@alcalzone/jsonl-db";

async function run(torn) {
  const file = `${torn}.jsonl`;
  const db = new JsonlDB(file, { ignoreReadErrors: true });
  const sizes = [];
  for (const version of [1, 2]) {
    await db.open();
    db.set("settings", { version });
    await db.close();
    sizes.push(statSync(file).size);
  }
  // A crash leaves either a part of the second line or none of it.
  truncateSync(file, torn ? sizes[1] - 4 : sizes[0]);
  await db.open();
  const value = db.get("settings");
  await db.compress();
  await db.close();
  const seen = { torn, value, file: readFileSync(file, "utf8") };
  console.log(seen);
  return seen;
}

const [control, torn] = [await run(false), await run(true)];
process.exit(control.value.version === 1 && torn.value === undefined && torn.file === "" ? 0 : 1);
END
timeout 60 node try.mjs
