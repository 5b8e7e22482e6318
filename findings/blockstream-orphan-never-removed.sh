#!/bin/sh
# Software:  ethereumjs-blockstream 7.0.0 (npm)
# Expected:  The library makes a reliable stream of blocks from an unreliable source, and reports the blocks that a
#            reorganization removes. Its example calls `reconcileNewBlock` without awaiting it (README).
# Seen:      Block 3a is passed in while the logs of block 2 are being fetched. The node then drops 3a and rejects the
#            request for its logs. Subscribers receive 3a, 3b and 4 as added, and no removal. If each call is awaited,
#            they never receive 3a.
# Cause:     All calls share one list of pending callbacks. The call for block 2 also runs the callback for 3a, and the
#            rollback after the error takes 3a out of the history.
# Hurts:     An index keeps an orphaned block and its transactions, beside the canonical block of the same height.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund ethereumjs-blockstream@7.0.0

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import blockstream from "ethereumjs-blockstream";

const hashOf = (name) => `0x${name.padStart(64, "0")}`;
const nameOf = (hash) => hash.replace(/^0x0*/, "");
const parents = { 1: "0", 2: "1", "3a": "2", "3b": "2", 4: "3b" };
const block = (name) => ({ number: `0x${name[0]}`, hash: hashOf(name), parentHash: hashOf(parents[name]) });

async function getLogs({ blockHash }) {
  await sleep(20);
  if (nameOf(blockHash) === "3a") throw new Error("unknown block"); // EIP-234 asks for an error here.
  return [];
}

async function follow(name, overlap) {
  const streamer = new blockstream.BlockAndLogStreamer(async (hash) => block(nameOf(hash)), getLogs, console.error);
  const events = [];
  streamer.addLogFilter({});
  streamer.subscribeToOnBlockAdded(({ hash }) => events.push(`+${nameOf(hash)}`));
  streamer.subscribeToOnBlockRemoved(({ hash }) => events.push(`-${nameOf(hash)}`));
  await streamer.reconcileNewBlock(block("1"));
  const second = streamer.reconcileNewBlock(block("2"));
  await (overlap ? sleep(5) : second);
  await Promise.allSettled([second, streamer.reconcileNewBlock(block("3a"))]);
  await streamer.reconcileNewBlock(block("4"));
  console.log(name, ...events);
  return events.join(" ");
}

const awaited = await follow("one call at a time:", false);
const overlapping = await follow("overlapping calls: ", true);
process.exit(awaited === "+1 +2 +3b +4" && overlapping === "+1 +2 +3a +3b +4" ? 0 : 1);
END
timeout 30 node try.mjs
