#!/bin/sh
# Software:  @syncedstore/core 0.6.0, yjs 13.6.33 (npm)
# Expected:  Shared arrays have the type of JavaScript arrays, and `splice` is one of the methods implemented for them.
#            `splice(start)` removes all elements from `start` on and returns them (ECMAScript).
# Seen:      It returns all of them, but removes only the first, on each replica. With an explicit count it works.
# Cause:     The missing count is passed on to `Y.Array.delete`, where the default is 1.
# Hurts:     Assignment to `length` throws, so `splice(0)` is the obvious way to empty a list. Code that takes all pending
#            jobs with it handles four jobs ten times.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @syncedstore/core@0.6.0 yjs@13.6.33

cat >try.mjs <<'END'
import { getYjsDoc, syncedStore } from "@syncedstore/core";
import * as Y from "yjs";

function drain(name, take) {
  const [local, remote] = [syncedStore({ jobs: [] }), syncedStore({ jobs: [] })];
  getYjsDoc(local).on("update", (update) => Y.applyUpdate(getYjsDoc(remote), update));
  local.jobs.push("a", "b", "c", "d");
  const handled = take(local.jobs);
  console.log(`${name} returns ${handled}; the other replica then has ${JSON.stringify(remote.jobs)}`);
  for (let round = 0; round < 5 && local.jobs.length > 0; round++) handled.push(...take(local.jobs));
  console.log(`  handled until the list is empty: ${handled}`);
  return handled.join("");
}
const counted = drain("splice(0, length)", (jobs) => jobs.splice(0, jobs.length));
const open = drain("splice(0)", (jobs) => jobs.splice(0));
process.exit(counted === "abcd" && open === "abcdbcdcdd" ? 0 : 1);
END
node try.mjs
