#!/bin/sh
# Software:  crdt 3.6.4 (npm)
# Expected:  Replicas that are connected again become equal: the README promises eventual consistency, whatever the
#            order of the changes.
# Seen:      A row that is removed while two replicas are connected disappears on both. A row that is removed while they
#            are apart stays on the other one for good, although later changes do arrive.
# Cause:     The removal is kept for other replicas in a form that they refuse as an invalid update.
# Hurts:     What one user deletes offline stays with all others, and tests with a permanent connection pass.
# Note:      The dependency `it-is`, used only by the tests of the package, is replaced: it downloads from GitHub.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{ "overrides": { "it-is": "npm:inherits@2.0.4" } }' >package.json
npm install --silent --no-audit --no-fund crdt@3.6.4

cat >try.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");
const { Doc } = require("crdt");
async function run() {
  const [a, b] = [new Doc("a"), new Doc("b")];
  const connect = async () => {
    const [left, right] = [a.createStream(), b.createStream()];
    left.pipe(right).pipe(left);
    await sleep(200);
    return left;
  };
  const rows = () => ({ a: Object.keys(a.toJSON()).join(), b: Object.keys(b.toJSON()).join() });
  const stream = await connect();
  for (const id of ["one", "two", "three"]) a.add({ id, text: "note" });
  await sleep(200);
  a.rm("one");
  await sleep(200);
  const together = rows();
  stream.destroy();
  await sleep(200);
  a.rm("two");
  a.add({ id: "four", text: "note" });
  const apart = rows();
  await connect();
  const again = rows();
  console.log({ together, apart, again });
  const asDescribed = together.b === "two,three" && again.a === "three,four" && again.b === "two,three,four";
  process.exit(asDescribed ? 0 : 1);
}
run();
END
timeout 30 node try.cjs
