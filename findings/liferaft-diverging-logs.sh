#!/bin/sh
# Software:  @markwylde/liferaft 1.4.0 (npm) with its replicated log, memdown 6.1.1 as the store
# Expected:  All nodes apply the same command at the same position of the log: State Machine Safety, figure 3 of the
#            Raft paper, on which the package is based.
# Seen:      The leader of three nodes is cut off and takes one more command; the others elect a leader, which commits
#            another command. When the first node is back it commits its own command at that index.
# Cause:     A follower compares only the index of the previous entry, not its term.
# Hurts:     One ordinary failover leaves the nodes with different data for good.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --ignore-scripts @markwylde/liferaft@1.4.0 memdown@6.1.1

cat >try.cjs <<'END'
const Raft = require("@markwylde/liferaft");
const Log = require("@markwylde/liferaft/log");
const memdown = require("memdown");

const nodes = new Map();
const committed = { A: [], B: [], C: [] };
let isolated;
const copy = (packet) => JSON.parse(JSON.stringify(packet));
const connected = (from, to) => isolated !== from && isolated !== to;
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

for (const name of "ABC") {
  const options = { Log, adapter: () => memdown(), path: name, heartbeat: "60 ms" };
  const node = new Raft(name, { ...options, "election min": "300 ms", "election max": "600 ms" });
  node.on("error", () => {});
  node.on("commit", (command) => committed[name].push(command.value));
  nodes.set(name, node);
}
for (const [from, node] of nodes) {
  for (const [to, target] of nodes) {
    if (from === to) continue;
    node.join(to, (packet, answer) => {
      if (!connected(from, to)) return;
      const reply = async (value) => {
        const result = await value;
        if (result && connected(from, to)) answer(undefined, copy(result));
      };
      setImmediate(() => target.emit("data", copy(packet), reply));
    });
  }
}
async function leader() {
  for (;;) {
    for (const [name, node] of nodes) {
      if (name !== isolated && node.state === Raft.LEADER) return name;
    }
    await sleep(20);
  }
}
async function run() {
  const first = await leader();
  isolated = first;
  await nodes.get(first).command({ value: "from the old leader" });
  const second = await leader();
  await nodes.get(second).command({ value: "from the new leader" });
  await sleep(500);
  console.log("committed while", first, "is cut off:", committed);
  isolated = undefined;
  await sleep(2000);
  console.log("committed after it is back:", committed);
  process.exit(committed[first][0] === "from the old leader" && committed[second][0] === "from the new leader" ? 0 : 1);
}
run();
END
timeout 60 node try.cjs
