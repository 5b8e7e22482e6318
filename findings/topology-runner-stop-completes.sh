#!/bin/sh
# Software:  topology-runner 0.8.0 (npm), a runner of resumable workflows
# Expected:  `stop` shuts a workflow down gracefully, and `resumeTopology` runs the nodes that have not completed (README).
# Seen:      `stop` is called after the last check of the abort signal in the first of two nodes. That node completes. The
#            workflow emits `done` and has the status "completed", with the second node still pending. `resumeTopology` runs
#            nothing. If `stop` arrives before the check, the node fails and the resumed workflow runs both.
# Cause:     After `stop` no node starts, and the status is "completed" unless a node has failed. A completed snapshot is
#            not resumed.
# Hurts:     A shutdown during the last operation of a node drops the rest of the workflow, and records it as a success.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund topology-runner@0.8.0

cat >try.mjs <<'END'
import { setImmediate as turn } from "node:timers/promises";
import { resumeTopology, runTopology } from "topology-runner";

async function shutDown(moment) {
  const effects = [];
  let stop;
  async function charge({ signal }) {
    await turn();
    if (moment === "before the check") stop();
    signal.throwIfAborted();
    if (moment === "after the check") stop();
    effects.push(await turn("charged"));
  }
  const spec = { charge: { deps: [], run: charge }, ship: { deps: ["charge"], run: async () => void effects.push("shipped") } };
  const first = runTopology(spec);
  stop = first.stop;
  let done = false;
  first.emitter.on("done", () => (done = true));
  await first.start().catch(() => {});
  const snapshot = JSON.parse(JSON.stringify(first.getSnapshot()));
  const seen = { done, status: snapshot.status, ship: snapshot.data.ship.status, effects };
  await resumeTopology(spec, snapshot).start();
  console.log(`stop ${moment}:`, seen);
  return Object.values(seen).join(" ");
}
const seen = [await shutDown("before the check"), await shutDown("after the check")];
process.exit(seen.join("; ") === "false errored pending charged,shipped; true completed pending charged" ? 0 : 1);
END
timeout 60 node try.mjs
