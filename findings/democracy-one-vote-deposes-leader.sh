#!/bin/sh
# Software:  democracy 3.1.3 (npm), leader election over UDP
# Expected:  The other nodes elect a new leader if the leader is unresponsive (README). A node is removed when the
#            voters agree that it is down (comments of `checkBallots`).
# Seen:      Of five nodes, one loses the packets of the leader. Its single vote makes the three others remove the
#            leader too, although they receive each heartbeat. One of them is elected while the leader still leads.
# Cause:     The voters are counted with `length` of an object that is no array, so the required number of votes is 0.
# Hurts:     A network fault at any one follower starts the leader's work on a second node.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund democracy@3.1.3

cat >try.mjs <<'END'
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import Democracy from "democracy";

const probes = Array.from({ length: 5 }, () => createSocket("udp4").bind(0, "127.0.0.1"));
await Promise.all(probes.map((probe) => once(probe, "listening")));
const addresses = probes.map((probe) => `127.0.0.1:${probe.address().port}`);
for (const probe of probes) probe.close();

const start = (source, i) => new Democracy({ source, peers: [...addresses], id: `n${i}`, weight: 9 - i });
const nodes = addresses.map(start);
const leaders = () => nodes.flatMap((node, i) => (node.isLeader() ? [`n${i}`] : []));
await sleep(6000);
const before = leaders();

const removers = new Set();
let during = [];
nodes.forEach((node, i) => node.on("removed", ({ id }) => id === "n0" && removers.add(`n${i}`)));
nodes[1].on("elected", () => (during = leaders()));
const receive = nodes[4].processEvent.bind(nodes[4]);
nodes[4].processEvent = (packet) => JSON.parse(packet).id === "n0" || receive(packet); // Loss from n0 to n4 only.
await sleep(7000);
console.log({ before, "nodes that removed n0": [...removers].sort(), "leaders when n1 was elected": during });
process.exit(String(before) === "n0" && removers.size === 4 && String(during) === "n0,n1" ? 0 : 1);
END
timeout 70 node try.mjs
