#!/bin/sh
# Software:  pouchdb 9.0.0 (npm)
# Expected:  A replication with a `selector` copies the documents that match it (API documentation, "Replicate a
#            database"). Between local databases `$regex` matches with a RegExp as well as with a string.
# Seen:      One replication copies the documents that match /^order/. A second one between the same databases with
#            /^invoice/ reports success and copies nothing. With the patterns as strings both documents arrive.
# Cause:     The id of the checkpoint is a hash of the selector as JSON, in which every RegExp is `{}`. The second
#            replication continues at the checkpoint of the first.
# Hurts:     A client that subscribes to a further part of a database never gets the existing documents of that part.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts pouchdb@9.0.0

cat >try.mjs <<'END'
import PouchDB from "pouchdb";

async function run(name, patterns) {
  const [source, target] = [new PouchDB(`${name}-source`), new PouchDB(`${name}-target`)];
  await source.put({ _id: "invoice-1" });
  await source.put({ _id: "order-1" });
  for (const $regex of patterns) {
    const { ok, docs_written } = await source.replicate.to(target, { selector: { _id: { $regex } } });
    console.log($regex, { ok, docs_written });
  }
  return (await target.allDocs()).rows.map((row) => row.id).join();
}

const seen = { strings: await run("a", ["^order", "^invoice"]), regExps: await run("b", [/^order/, /^invoice/]) };
console.log(seen);
process.exit(seen.strings === "invoice-1,order-1" && seen.regExps === "order-1" ? 0 : 1);
END
timeout 60 node try.mjs
