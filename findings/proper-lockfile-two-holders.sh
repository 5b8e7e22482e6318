#!/bin/sh
# Software:  proper-lockfile 4.1.2 (npm)
# Expected:  One process holds the lock at a time, also after a crash: a lock that was not refreshed is stale and is
#            taken over, by `mkdir`, which is atomic (README, "Design").
# Seen:      A process crashed while it held the lock. Two others find the stale lock at the same time, and both get
#            it. The slower one removes the new lock of the faster one, which it takes for the stale one.
# Note:      The delay between looking and removing is made longer here, by the option `fs`. Without it 1 of 30 rounds
#            of six processes that started together ended with two holders.
# Hurts:     After a crash all instances of a service restart together: exactly then two of them run the job or write
#            the file that the lock protects.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund proper-lockfile@4.1.2

cat >worker.cjs <<'END'
const fs = require("node:fs");
const { lock } = require("proper-lockfile");
const [name, delay] = process.argv.slice(2);
const slow = { ...fs, rmdir: (path, done) => setTimeout(() => fs.rmdir(path, done), Number(delay)) };

lock("job", { stale: 5000, fs: slow }).then(
  () => {
    console.log(name, "acquired the lock");
    setTimeout(() => {
      console.log(name, "still works");
      process.exit();
    }, 1500);
  },
  (error) => console.log(name, "was refused:", error.code),
);
END
touch job
mkdir job.lock
touch -d '1 minute ago' job.lock
node worker.cjs slow 1000 >>log &
sleep 0.5
node worker.cjs fast 0 >>log &
wait
cat log
test "$(sed -n 2p log)" = "slow acquired the lock" && test "$(sed -n 3p log)" = "fast still works"
