/**
 * One test for each statement in the papers and each rule of memberlist. The papers are SWIM (Das, Gupta, Motivala
 * 2002) and Lifeguard (Dadgar, Phillips, Currey 2017).
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { VERSIONS } from "./member.ts";
import type { Part } from "./messages.ts";
import { aliveMessage, NOTHING, serfHarness, swimHarness } from "../harness.fixture.ts";

const suspect = (node: string, from: string, incarnation = 1): Part => ({ type: "suspect", node, incarnation, from });
const dead = (node: string, from: string, incarnation = 1): Part => ({ type: "dead", node, incarnation, from });

// SWIM §3.1: the failure detector.

test("§3.1 each period one member is pinged", () => {
  const harness = swimHarness(["b", "c"]);
  const { node } = harness.probe();
  assert.ok(node === "b" || node === "c");
  assert.ok(!harness.timers.has("probe"), "the next probe begins after this one");
});

test("§3.1 an acknowledged ping ends the probe", () => {
  const harness = swimHarness(["b"]);
  const { seq } = harness.probe();
  harness.receive("b", { type: "ack", seq, coordinate: undefined });
  assert.ok(!harness.timers.has("probeTimeout") && !harness.timers.has("probeEnd"));
  assert.ok(harness.timers.has("probe"));
});

test("§3.1 a period has one probe and one round of gossip, also if their timers fire a little early", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("b", aliveMessage("d"));
  for (const [timer, periodMs] of [
    ["gossip", 200],
    ["probe", 1000],
  ] as const) {
    const dueAt = harness.timers.get(timer)!;
    harness.now = dueAt - 0.5;
    harness.node.onTimer(harness, timer);
    for (const { seq } of harness.parts("ping")) harness.receive("b", { type: "ack", seq, coordinate: undefined });
    assert.equal(harness.timers.get(timer), dueAt + periodMs, timer);
  }
});

test("§3.1 without an ack in time, k members send indirect pings", () => {
  const harness = swimHarness(["b", "c", "d", "e", "f"]);
  const { node, seq } = harness.probe();
  harness.fire("probeTimeout");
  const helpers = harness.sent.filter(({ message }) => message.type === "packet");
  assert.equal(new Set(helpers.map(({ to }) => to)).size, 3);
  assert.ok(helpers.every(({ to }) => to !== node && to !== "a"));
  for (const part of harness.parts("indirectPing")) {
    assert.deepEqual([part.node, part.target, part.seq, part.nack], [node, node, seq, true]);
  }
});

test("§3.1 an ack through another member counts", () => {
  const harness = swimHarness(["b", "c"]);
  const { node, seq } = harness.probe();
  harness.fire("probeTimeout");
  harness.receive("c", { type: "ack", seq, coordinate: undefined });
  assert.equal(harness.state(node), "alive");
  assert.ok(!harness.timers.has("probeEnd"));
});

test("§3.1 an indirect ping is forwarded to the target, and its ack back", () => {
  const harness = swimHarness(["b", "c"]);
  const source = { name: "b", address: "b" };
  harness.receive("b", { type: "indirectPing", seq: 7, node: "c", target: "c", nack: true, source });
  const [ping] = harness.parts("ping", "c");
  assert.ok(ping !== undefined && ping.node === "c" && ping.source?.name === "a");
  harness.receive("c", { type: "ack", seq: ping.seq, coordinate: undefined });
  assert.deepEqual(harness.parts("ack", "b"), [{ type: "ack", seq: 7, coordinate: undefined }]);
  assert.ok(!harness.timers.has(`relay:${ping.seq}`));
});

test("§3.1 the ack of an earlier ping does not count", () => {
  const harness = swimHarness(["b"]);
  const { seq } = harness.probe();
  harness.receive("b", { type: "ack", seq: seq - 1, coordinate: undefined });
  assert.ok(harness.timers.has("probeEnd"));
});

test("a ping for another name is not answered", () => {
  const harness = swimHarness(["b"]);
  harness.receive("b", { type: "ping", seq: 1, node: "z", source: undefined });
  assert.deepEqual(harness.parts("ack"), []);
  harness.receive("x", { type: "ping", seq: 2, node: "", source: undefined });
  assert.equal(harness.parts("ack", "x").length, 1, "an empty name addresses any node");
});

test("the ack is sent to the address in the ping, not to that of the packet", () => {
  const harness = swimHarness(["b"]);
  const source = { name: "b", address: "b" };
  harness.receive("10.0.0.9:51234", { type: "ping", seq: 1, node: "a", source });
  assert.equal(harness.parts("ack", "b").length, 1);
});

// SWIM §4.1: dissemination.

test("§4.1 broadcasts are piggybacked on pings and acks", () => {
  const harness = swimHarness(["b"]);
  harness.receive("x", aliveMessage("c"));
  harness.receive("b", { type: "ping", seq: 1, node: "a", source: undefined });
  const parts = harness.take("b");
  assert.equal(parts[0]?.type, "ack");
  assert.ok(parts.some((part) => part.type === "alive" && part.node === "c"));
});

test("§4.1 a broadcast is transmitted lambda log n times", () => {
  const harness = swimHarness(["b", "c", "d"]);
  harness.runFor(5000);
  harness.take();
  harness.receive("b", aliveMessage("b", 2));
  harness.take();
  let transmissions = 0;
  for (let i = 0; i < 20 && harness.timers.has("gossip"); i++) {
    harness.fire("gossip");
    transmissions += harness.parts("alive").filter(({ node }) => node === "b").length;
  }
  assert.equal(transmissions, 4); // retransmitMult * ceil(log10(4 + 1))
  assert.ok(!harness.timers.has("gossip"), "without broadcasts the timer is not armed");
});

test("§4.1 no message is twice in a packet", () => {
  const harness = serfHarness(["b", "c", "d"]);
  harness.request({ type: "userEvent", name: "x", payload: NOTHING, coalesce: false });
  harness.fire("gossip");
  for (const { message } of harness.sent) {
    assert.ok(message.type === "packet");
    const parts = message.parts.map((part) => JSON.stringify(part));
    assert.equal(new Set(parts).size, parts.length);
  }
});

// SWIM §4.2: suspicion.

test("§4.2 a member that does not acknowledge is suspected, not declared dead", () => {
  const harness = swimHarness(["b", "c"]);
  const { node } = harness.probe();
  harness.fire("probeTimeout");
  harness.fire("probeEnd");
  assert.equal(harness.state(node), "suspect");
  assert.ok(harness.timers.has(`suspicion:${node}`));
});

test("§4.2 a suspect that does not refute is declared dead", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("c", suspect("b", "c"));
  harness.fire("suspicion:b");
  assert.equal(harness.state("b"), "dead");
  assert.deepEqual(harness.notesOf("failed"), [{ type: "failed", node: "b", confirmations: 0 }]);
  harness.fire("gossip");
  assert.ok(harness.parts("dead").some(({ node, from }) => node === "b" && from === "a"));
});

test("§4.2 a higher incarnation ends a suspicion", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("c", suspect("b", "c"));
  harness.receive("b", aliveMessage("b", 2));
  assert.equal(harness.state("b"), "alive");
  assert.ok(!harness.timers.has("suspicion:b"));
});

test("§4.2 an equal incarnation does not end a suspicion", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("c", suspect("b", "c"));
  harness.receive("b", aliveMessage("b", 1));
  assert.equal(harness.state("b"), "suspect");
});

test("§4.2 a suspect refutes with a higher incarnation", () => {
  const harness = swimHarness(["b"]);
  harness.receive("b", suspect("a", "b", 5));
  assert.equal(harness.state("a"), "alive");
  assert.equal(harness.swim.states.self.incarnation, 6);
  harness.fire("gossip");
  assert.ok(harness.parts("alive").some(({ node, incarnation }) => node === "a" && incarnation === 6));
});

test("§4.2 a dead member returns only with a higher incarnation", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("c", dead("b", "c"));
  assert.equal(harness.state("b"), "dead");
  harness.receive("b", aliveMessage("b", 1));
  assert.equal(harness.state("b"), "dead");
  harness.receive("b", aliveMessage("b", 2));
  assert.equal(harness.state("b"), "alive");
});

test("messages with an old incarnation are ignored", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("b", aliveMessage("b", 5));
  harness.receive("c", suspect("b", "c", 4), dead("b", "c", 4), aliveMessage("b", 3));
  assert.equal(harness.state("b"), "alive");
  assert.equal(harness.member("b")?.incarnation, 5);
});

test("suspect and dead messages about unknown members are ignored", () => {
  const harness = swimHarness(["b"]);
  harness.receive("b", suspect("x", "b"), dead("y", "b"));
  assert.equal(harness.state("x"), undefined);
  assert.equal(harness.state("y"), undefined);
});

// SWIM §4.3: round robin.

test("§4.3 each member is probed once per round, in a new random order", () => {
  const harness = swimHarness(["b", "c", "d"]);
  const round = () => {
    const nodes: string[] = [];
    for (let i = 0; i < 3; i++) {
      const { node, seq } = harness.probe();
      nodes.push(node);
      harness.receive(node, { type: "ack", seq, coordinate: undefined });
    }
    return nodes;
  };
  assert.deepEqual(round().toSorted(), ["b", "c", "d"]);
  harness.choices = [3, 2, 1];
  assert.deepEqual(round().toSorted(), ["b", "c", "d"]);
});

// Lifeguard.

test("local health: missing nacks increase this node's score", () => {
  const harness = swimHarness(["b", "c", "d", "e"]);
  const { node, seq } = harness.probe();
  harness.fire("probeTimeout");
  const helper = ["b", "c", "d", "e"].find((name) => name !== node)!;
  harness.receive(helper, { type: "nack", seq });
  harness.fire("probeEnd");
  assert.equal(harness.swim.health, 2, "one of three members sent a nack");
});

test("local health: with all nacks the score stays", () => {
  const harness = swimHarness(["b", "c", "d", "e"]);
  const { seq } = harness.probe();
  harness.fire("probeTimeout");
  for (const helper of ["c", "d", "e"]) harness.receive(helper, { type: "nack", seq });
  harness.fire("probeEnd");
  assert.equal(harness.swim.health, 0);
});

test("local health: without indirect pings a failed probe increases the score by one", () => {
  const harness = swimHarness(["b"]);
  harness.probe();
  harness.fire("probeTimeout");
  harness.fire("probeEnd");
  assert.equal(harness.swim.health, 1);
});

test("local health: the score extends probes, and successful ones decrease it", () => {
  const harness = swimHarness(["b"]);
  for (let i = 0; i < 20; i++) harness.request({ type: "lagged" });
  assert.equal(harness.swim.health, 7, "the score has a maximum");
  const { seq } = harness.probe();
  assert.equal(harness.timers.get("probeEnd")! - harness.now, 8000);
  assert.equal(harness.timers.get("probeTimeout")! - harness.now, 500, "the ping's timeout stays the same");
  harness.receive("b", { type: "ack", seq, coordinate: undefined });
  assert.equal(harness.swim.health, 6);
});

test("local health: a refutation increases the score", () => {
  const harness = swimHarness(["b"]);
  harness.receive("b", suspect("a", "b"));
  assert.equal(harness.swim.health, 1);
});

test("an indirect ping without an ack is answered with a nack", () => {
  const harness = swimHarness(["b", "c"]);
  const source = { name: "b", address: "b" };
  harness.receive("b", { type: "indirectPing", seq: 7, node: "c", target: "c", nack: true, source });
  const [ping] = harness.parts("ping", "c");
  harness.fire(`relay:${ping!.seq}`);
  assert.deepEqual(harness.parts("nack", "b"), [{ type: "nack", seq: 7 }]);
});

test("dynamic suspicion: each confirmation reduces the timeout and is gossiped", () => {
  const harness = swimHarness(["b", "c", "d", "e"]);
  harness.receive("c", suspect("b", "c"));
  assert.equal(harness.timers.get("suspicion:b")! - harness.now, 24_000);
  harness.runFor(1000);
  harness.take();
  harness.receive("d", suspect("b", "d"));
  assert.equal(harness.timers.get("suspicion:b")! - harness.now, 10_381);
  harness.fire("gossip");
  assert.ok(harness.parts("suspect").every(({ from }) => from === "d"));
  harness.receive("e", suspect("b", "e"));
  assert.ok(harness.timers.get("suspicion:b")! - harness.now <= 4000);
});

test("a node that was stalled at the end of a probe does not suspect the member", () => {
  const harness = swimHarness(["b", "c"]);
  const { node } = harness.probe();
  harness.now += 60_000;
  harness.fire("probeTimeout");
  harness.fire("probeEnd");
  assert.equal(harness.state(node), "alive");
  assert.equal(harness.swim.health, 1);
});

test("a node that was stalled at the end of a suspicion extends it once", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("c", suspect("b", "c"));
  harness.now += 60_000;
  harness.fire("suspicion:b");
  assert.equal(harness.state("b"), "suspect");
  assert.equal(harness.swim.health, 1);
  harness.now += 60_000;
  harness.fire("suspicion:b");
  assert.equal(harness.state("b"), "dead");
});

test("buddy system: a ping to a suspect carries the suspicion and no other broadcast", () => {
  const harness = swimHarness(["b"]);
  harness.receive("x", suspect("b", "x"));
  const { parts } = harness.probe();
  assert.deepEqual(
    parts.map((part) => part.type),
    ["ping", "suspect"],
  );
  assert.ok(parts[1]?.type === "suspect" && parts[1].from === "a");
});

// Rules of memberlist.

test("an ack over a stream prevents a suspicion", () => {
  const harness = swimHarness(["b"]);
  const { seq } = harness.probe();
  harness.fire("probeTimeout");
  const [ping] = harness.streams();
  assert.ok(ping?.message.type === "streamPing");
  harness.receiveStream("b", { type: "streamAck", exchange: ping.message.exchange, seq });
  harness.fire("probeEnd");
  assert.equal(harness.state("b"), "alive");
  assert.equal(harness.notesOf("onlyStreams").length, 1);
});

test("a member that declares itself dead has left", () => {
  const harness = swimHarness(["b"]);
  harness.receive("b", dead("b", "b"));
  assert.equal(harness.state("b"), "left");
});

test("a name does not move to another address while its member is alive or has just died", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("x", aliveMessage("b", 9, { address: "x" }));
  assert.equal(harness.member("b")?.address, "b");
  harness.receive("c", dead("b", "c"));
  harness.receive("x", aliveMessage("b", 9, { address: "x" }));
  assert.equal(harness.state("b"), "dead");
  assert.equal(harness.notesOf("conflict").length, 2);
});

test("a name can move after a leave, even with a lower incarnation", () => {
  const harness = swimHarness(["b"]);
  harness.receive("b", aliveMessage("b", 5), dead("b", "b", 5));
  harness.receive("x", aliveMessage("b", 1, { address: "x" }));
  assert.deepEqual([harness.state("b"), harness.member("b")?.address], ["alive", "x"]);
});

test("the name of a dead member can move after deadNodeReclaimMs", () => {
  const harness = swimHarness(["b", "c"], { deadNodeReclaimMs: 10_000 });
  harness.receive("c", dead("b", "c"));
  harness.now += 10_001;
  harness.receive("x", aliveMessage("b", 1, { address: "x" }));
  assert.deepEqual([harness.state("b"), harness.member("b")?.address], ["alive", "x"]);
});

test("the name of a dead member can move after gossipToTheDeadMs", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("c", dead("b", "c"));
  harness.now += 30_001;
  harness.receive("x", aliveMessage("b", 1, { address: "x" }));
  assert.deepEqual([harness.state("b"), harness.member("b")?.address], ["alive", "x"]);
});

test("an alive message without protocol versions is ignored, as it would prevent later merges", () => {
  const harness = swimHarness([]);
  harness.receive("b", aliveMessage("b", 1, { versions: [0, 0, 0, 0, 0, 0] }));
  assert.equal(harness.state("b"), undefined);
});

test("a message from before a restart with other metadata is refuted at the same incarnation", () => {
  const harness = swimHarness(["b"]);
  harness.receive("b", aliveMessage("a", 1, { meta: Uint8Array.of(9), versions: VERSIONS }));
  assert.equal(harness.swim.states.self.incarnation, 2);
  assert.deepEqual(harness.swim.states.self.meta, NOTHING);
});

test("dead members receive gossip for gossipToTheDeadMs", () => {
  const harness = swimHarness(["b", "c"], { gossipNodes: 2 });
  harness.receive("c", dead("b", "c"));
  harness.fire("gossip");
  assert.ok(harness.sent.some(({ to }) => to === "b"));
  harness.runFor(31_000);
  harness.take();
  harness.receive("c", aliveMessage("c", 2));
  harness.fire("gossip");
  assert.ok(!harness.sent.some(({ to }) => to === "b"));
});

test("dead members are removed at the end of a round of probes after deadMemoryMs", () => {
  const harness = swimHarness(["b", "c"], { deadMemoryMs: 60_000 });
  harness.receive("c", dead("b", "c"));
  harness.now += 31_000;
  const round = () => {
    for (let i = 0; i < 3; i++) {
      const { node, seq } = harness.probe();
      harness.receive(node, { type: "ack", seq, coordinate: undefined });
    }
  };
  round();
  assert.equal(harness.state("b"), "dead");
  harness.receive("x", aliveMessage("b", 1));
  assert.equal(harness.state("b"), "dead", "an old alive message does not revive it");
  harness.now += 30_000;
  round();
  assert.equal(harness.state("b"), undefined);
});

test("a ping from a member that is believed dead is answered with a dead message", () => {
  const harness = swimHarness(["b", "c"]);
  harness.receive("c", dead("b", "c"));
  harness.take();
  harness.receive("b", { type: "ping", seq: 3, node: "a", source: { name: "b", address: "b" } });
  assert.deepEqual(
    harness.take("b").map((part) => part.type),
    ["ack", "dead"],
  );
});

test("a ping from a dead member's new address leads to a push/pull once its name may move", () => {
  const harness = swimHarness(["b", "c"], { deadNodeReclaimMs: 1000 });
  const source = { name: "b", address: "x" };
  harness.receive("c", dead("b", "c"));
  const reached = [0, 1001].map((ms) => {
    harness.now += ms;
    harness.receive("x", { type: "ping", seq: 3, node: "a", source });
    return harness.streams().map(({ to, message }) => [to, message.type]);
  });
  assert.deepEqual(reached, [[], [["x", "pushPull"]]]);
});

test("a ping from an unknown node leads to a push/pull, at most one per probe interval", () => {
  const harness = swimHarness([]);
  const ping = { type: "ping", seq: 3, node: "a", source: { name: "x", address: "x" } } as const;
  harness.receive("x", ping);
  harness.receive("x", ping);
  assert.deepEqual(
    harness.streams().map(({ to, message }) => [to, message.type]),
    [["x", "pushPull"]],
  );
});
