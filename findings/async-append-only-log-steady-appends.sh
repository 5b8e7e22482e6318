#!/bin/sh
# Software:  async-append-only-log 4.3.10 (npm), the log of the Secure Scuttlebutt database
# Expected:  `writeTimeout` is the time between writes to the file, and `onDrain` reports when the appends so far are
#            stored (README).
# Seen:      With a `writeTimeout` of 1 s and one append every 50 ms, the file is still empty after 4 s, and an
#            `onDrain` registered after the first append has not been called. Both follow once the appends pause.
# Cause:     The write is debounced without a maximum delay, so each append restarts the timer.
# Hurts:     Under steady load nothing is stored, and a power failure loses all records since the last pause.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund async-append-only-log@4.3.10

cat >try.cjs <<'END'
const { existsSync, readFileSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { promisify } = require("node:util");
const Log = require("async-append-only-log");

const stored = () => (existsSync("log") ? (readFileSync("log", "latin1").match(/record/g)?.length ?? 0) : 0);

async function main() {
  const log = Log("log", { writeTimeout: 1000 });
  const append = () => promisify(log.append)(Buffer.from("record"));
  let drained = false;
  await append();
  log.onDrain(() => (drained = true));
  for (let count = 1; count <= 80; count++) {
    await sleep(50);
    await append();
  }
  const busy = { stored: stored(), drained };
  await promisify(log.onDrain)();
  const idle = { stored: stored(), drained };
  console.log("after 4 s of appends:", busy, "after a pause:", idle);
  process.exit(busy.stored === 0 && !busy.drained && idle.stored === 81 && idle.drained ? 0 : 1);
}
main();
END
timeout 60 node try.cjs
