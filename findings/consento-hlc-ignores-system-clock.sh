#!/bin/sh
# Software:  @consento/hlc 2.1.0 (npm), a hybrid logical clock; libfaketime 0.9.10 (Debian 12) steps the system clock
# Expected:  Timestamps follow the system clock unless it is behind a known timestamp, and with
#            `toleratedForwardClockJump` a larger forward step of the system clock raises an error (README).
# Seen:      The system clock steps forward by one hour. No error is raised, and timestamps stay one hour behind.
#            With `maxOffset` of a minute, a timestamp with the current system time is rejected as being too far ahead.
#            A clock with `Date.now()` as its `wallTime` raises the error for the step and accepts the timestamp.
# Cause:     The time source, bigint-time, reads the system clock once when it is loaded, and then adds monotonic time.
# Hurts:     After its system clock is corrected, a node rejects the timestamps of correct peers until it restarts.
#            Without `maxOffset`, its writes are ordered before concurrent writes that are up to an hour older.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @consento/hlc@2.1.0
apt-get download -qq -o APT::Sandbox::User=root 'libfaketime=0.9.10*'
dpkg -x libfaketime*.deb .
echo +0 >offset

cat >try.cjs <<'END'
const { writeFileSync } = require("node:fs");
const HLC = require("@consento/hlc");

const systemTime = () => BigInt(Date.now()) * 1_000_000n;
function outcome(action) {
  try {
    action();
    return "accepted";
  } catch (error) {
    return error.type;
  }
}
function prepare(options) {
  const plain = new HLC(options);
  const guarded = new HLC({ ...options, toleratedForwardClockJump: 60e9 });
  const bounded = new HLC({ ...options, maxOffset: 60e9 });
  return () => ({
    minutesBehind: Math.round(Math.abs(Number(systemTime() - plain.now().wallTime)) / 60e9),
    step: outcome(() => guarded.now()),
    currentTimestamp: outcome(() => bounded.update(new HLC.Timestamp(systemTime()))),
  });
}
const observers = [prepare({}), prepare({ wallTime: systemTime })];
writeFileSync("offset", "+3600\n");
const [seen, control] = observers.map((observe) => observe());
console.log({ seen, control });
const is = (result, values) => Object.values(result).join(" ") === values;
process.exit(is(seen, "60 accepted ClockOffsetError") && is(control, "0 ForwardJumpError accepted") ? 0 : 1);
END
# As with a real step of the system clock, the monotonic clock is unaffected.
timeout 60 env LD_PRELOAD="$(echo "$dir"/usr/lib/*/faketime/libfaketimeMT.so.1)" FAKETIME_TIMESTAMP_FILE="$dir/offset" \
  FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 node try.cjs
