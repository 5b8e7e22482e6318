#!/bin/sh
# Software:  loro-crdt 1.20.0 (npm)
# Expected:  `EphemeralStore` shows what each user has last set until no update came for the timeout (30 s by
#            default). Each user writes an own key, so the clocks of different computers do not matter; in Yjs they do
#            not.
# Seen:      A user whose clock is 40 s slow is never shown, however often the state is sent. With a clock that is 10
#            s slow the user disappears after 20 s instead of 30.
# Cause:     The age of a state is the receiver's time minus the sender's.
# Hurts:     Some users cannot be seen by the others, and nothing in the application or its log says why.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund loro-crdt@1.20.0

cat >try.mjs <<'END'
import { EphemeralStore } from "loro-crdt";

const now = Date.now;
const seen = [0, 10, 40].map((slowBySeconds) => {
  const sender = new EphemeralStore(30_000);
  const receiver = new EphemeralStore(30_000);
  Date.now = () => now() - slowBySeconds * 1000;
  sender.set("ann", "here");
  const update = sender.encodeAll();
  Date.now = now;
  receiver.apply(update);
  const shown = receiver.get("ann") !== undefined;
  sender.destroy();
  receiver.destroy();
  return { "clock slow by (s)": slowBySeconds, shown };
});
console.table(seen);
process.exit(seen.map(({ shown }) => shown).join() === "true,true,false" ? 0 : 1);
END
node try.mjs
