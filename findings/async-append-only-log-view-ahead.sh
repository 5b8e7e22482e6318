#!/bin/sh
# Software:  async-append-only-log 4.3.10 (npm), the log of the Secure Scuttlebutt database
# Expected:  A stream emits only records that are stored, so that a view derived from it is never ahead of the log
#            after a crash (README).
# Seen:      A stream emits a record that is not in the file yet. The process ends before the write. After the restart
#            a different record receives the same offset, and a stream that resumes after that offset omits it.
# Cause:     Streams read the last block from the cache, which `append` changes in place, and do not stop at the last
#            stored offset within that block.
# Hurts:     After a crash an index contains a record that the log lacks, and lacks one that the log contains.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund async-append-only-log@4.3.10

cat >try.cjs <<'END'
const { execFileSync } = require("node:child_process");
const { promisify } = require("node:util");
const Log = require("async-append-only-log");

const open = () => Log("log", { codec: { encode: (text) => Buffer.from(text), decode: String } });
const read = (log, range) =>
  new Promise((resolve) => {
    const records = [];
    log.stream(range).pipe({ paused: false, write: (record) => records.push(record), end: () => resolve(records) });
  });

async function beforeRestart() {
  const log = open();
  await promisify(log.append)("first");
  await promisify(log.onDrain)();
  await promisify(log.append)("lost");
  console.log(JSON.stringify(await read(log, {})));
  process.exit(0);
}

async function afterRestart() {
  const view = JSON.parse(execFileSync(process.execPath, [__filename, "before"]));
  const log = open();
  await promisify(log.append)("second");
  await promisify(log.append)("third");
  await promisify(log.onDrain)();
  view.push(...(await read(log, { gt: view.at(-1).offset })));
  const [inView, inLog] = [view, await read(log, {})].map((records) => records.map(({ value }) => value).join());
  console.log({ inView, inLog });
  process.exit(inView === "first,lost,third" && inLog === "first,second,third" ? 0 : 1);
}

process.argv[2] === "before" ? beforeRestart() : afterRestart();
END
timeout 60 node try.cjs
