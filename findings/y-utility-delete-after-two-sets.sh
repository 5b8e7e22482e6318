#!/bin/sh
# Software:  y-utility 0.1.4, yjs 13.6.33 (npm)
# Expected:  After `YKeyValue.delete(key)` the key is gone: it is documented as a faster store with the interface and
#            events of Y.Map.
# Seen:      A key was set twice in one transaction (as when defaults are written and then overwritten). `delete`
#            leaves the value in place, on this and on all other clients. A second `delete` removes it. Y.Map does it
#            at once.
# Cause:     Both entries are kept, and `delete` removes only the first one, which is the hidden one.
# Hurts:     Something that a user has deleted (a shape, a permission) is still there, without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund y-utility@0.1.4 yjs@13.6.33

cat >try.mjs <<'END'
import { YKeyValue } from "y-utility/y-keyvalue";
import * as Y from "yjs";

const document = new Y.Doc();
const seen = {};
for (const [name, store] of [
  ["Y.Map", document.getMap("map")],
  ["YKeyValue", new YKeyValue(document.getArray("entries"))],
]) {
  document.transact(() => {
    store.set("access", "default");
    store.set("access", "granted");
  });
  store.delete("access");
  seen[name] = store.get("access");
}
console.log("after delete:", seen);
process.exit(seen["Y.Map"] === undefined && seen.YKeyValue === "granted" ? 0 : 1);
END
node try.mjs
