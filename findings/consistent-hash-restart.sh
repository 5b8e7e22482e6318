#!/bin/sh
# Software:  consistent-hash 1.2.2 (npm)
# Expected:  Two processes with the same list of servers agree on the server of each key, and a fourth server takes
#            about a quarter of the keys: that is what consistent hashing is for, and the README's example passes only
#            the names of the servers.
# Seen:      With the example's code two processes disagree on more than half of the keys, because each places the
#            servers at random. `distribution: "uniform"` makes them agree, but then a new server moves far more keys
#            than it takes.
# Hurts:     After each restart, and between any two instances, most keys are looked up on the wrong server.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund consistent-hash@1.2.2

cat >place.cjs <<'END'
const ConsistentHash = require("consistent-hash");
const [distribution, count] = process.argv.slice(2);
const ring = new ConsistentHash({ distribution });
for (let i = 1; i <= Number(count); i++) ring.add(`server${i}`);
console.log(Array.from({ length: 10000 }, (_, i) => ring.get(`user:${i}`)).join("\n"));
END

for distribution in random uniform; do
  node place.cjs $distribution 3 >first
  node place.cjs $distribution 3 >second
  node place.cjs $distribution 4 >larger
  paste first second | awk '$1 != $2' | wc -l >"$distribution.disagree"
  paste first larger | awk '$1 != $2' | wc -l >"$distribution.moved"
  echo "$distribution: of 10000 keys, two processes disagree on $(cat $distribution.disagree);" \
    "a fourth server moves $(cat $distribution.moved) (it should take about 2500)"
done
test "$(cat random.disagree)" -gt 4000 && test "$(cat uniform.moved)" -gt 3500
