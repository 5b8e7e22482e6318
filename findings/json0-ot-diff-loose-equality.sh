#!/bin/sh
# Software:  json0-ot-diff 1.1.2, ot-json0 1.1.0 (npm), the operational transformation of ShareDB
# Expected:  The operations that the diff returns transform the first object into the second (README).
# Seen:      A change from "" to 0, from 0 to false or from "1.10" to 1.1 gives no operation, so the document keeps the old
#            value. A change from "" to 1 works.
# Cause:     Values are compared by `deep-equal` in its default mode, which uses `==`.
# Hurts:     A user enters 0 into an empty field, or a migration converts text to numbers: the local state has the new
#            value, and the server and all other clients keep the old one, without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund json0-ot-diff@1.1.2 ot-json0@1.1.0

cat >try.cjs <<'END'
const diff = require("json0-ot-diff");
const { type } = require("ot-json0");

const changes = [["", 1], ["", 0], [0, false], ["1.10", 1.1]];
const arrived = changes.map(([before, after]) => {
  const operations = diff({ limit: before }, { limit: after });
  const remote = type.apply({ limit: before }, operations);
  console.log(JSON.stringify({ before, after, operations: operations.length, remote: remote.limit }));
  return remote.limit === after;
});
process.exit(arrived.join() === "true,false,false,false" ? 0 : 1);
END
node try.cjs
