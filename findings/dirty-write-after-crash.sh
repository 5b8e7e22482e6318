#!/bin/sh
# Software:  dirty 1.1.3 (npm), a store with an append-only log, used by Etherpad
# Expected:  A crash in the middle of a write costs that write. What is written afterwards is there after the next
#            start, since the callback of `set` stands for a record on disk (source). Logs are cut at the torn record
#            for that reason.
# Seen:      The next record is appended to the torn line. The store works with it, and reports success, until it is
#            started again: then the line is invalid, and the record is gone.
# Hurts:     The first write after each crash is lost one restart later, long after the crash that caused it.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund dirty@1.1.3

cat >start.cjs <<'END'
const dirty = require("dirty");
const [key, value] = process.argv.slice(2);
const store = dirty("store.db");
store.on("error", (error) => console.log("  error event:", error.message));
store.on("load", () => {
  console.log("  loaded:", Object.fromEntries(store._data));
  if (key === undefined) return process.exit();
  store.set(key, value, (error) => {
    console.log(`  ${key} written:`, error ?? "success");
    process.exit();
  });
});
END

echo "first start"
node start.cjs a 1
node start.cjs b 2 >/dev/null
echo "crash while b is written: the last bytes are missing"
truncate -s -6 store.db
echo "second start"
node start.cjs c 3
echo "third start"
node start.cjs | tee third
grep -q "loaded: { a: '1' }" third
