#!/bin/sh
# Software:  monotonic-timestamp 0.0.9 (npm)
# Expected:  Each call returns a larger value than the one before, always: the README promises it without an
#            exception.
# Seen:      When the system clock is set back by a second, so is the result, and later calls repeat the range of
#            values that was used before. Only calls within one millisecond are ordered.
# Hurts:     After a correction by NTP new log entries sort before older ones, and last-write-wins keeps the old
#            value.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund monotonic-timestamp@0.0.9

cat >try.cjs <<'END'
const timestamp = require("monotonic-timestamp");

const before = timestamp();
const now = Date.now;
Date.now = () => now() - 1000; // What a program sees after the clock was set back.
const after = timestamp();
console.log({ before, after, "strictly ordered": after > before });
process.exit(after < before ? 0 : 1);
END
node try.cjs
