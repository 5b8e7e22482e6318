/**
 * Tests that a leader that cannot commit steps down although its heartbeats get through, and that a leader that is
 * merely slow stays (log-L10).
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";

import { ENGINE_NAMES, SimulatedGroup } from "../simulated-group.fixture.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 12);
const MTU = 1400;
/** A high link speed. The simulator lets urgent messages overtake others only on links that have a speed. */
const FAST = 100_000;
const STEPPED_DOWN = "steppedDown cannotCommit";

/** The bytes in all byte arrays of a message. */
function payloadOf(value: unknown): number {
  if (value instanceof Uint8Array) return value.length;
  if (typeof value !== "object" || value === null) return 0;
  return Object.values(value).reduce((sum: number, field) => sum + payloadOf(field), 0);
}

/**
 * Drops the large messages that `senders` send.
 * @param isOrdered - Also blocks all later non-urgent messages behind the first dropped one, as a TCP connection would.
 */
function limitPackets(group: SimulatedGroup, senders: readonly NodeId[], isOrdered: boolean): void {
  const blocked = new Set<string>();
  group.loses = (from, to, message, isUrgent) => {
    if (!senders.includes(from) || isUrgent) return false;
    const isLarge = payloadOf(message) > MTU;
    if (isLarge && isOrdered) blocked.add(`${from} ${to}`);
    return isLarge || blocked.has(`${from} ${to}`);
  };
}

function count(group: SimulatedGroup, note: string): number {
  return group.notes.filter((each) => each === note).length;
}

for (const engine of ENGINE_NAMES) {
  test(`on ${engine}, a leader whose large messages are lost reports it, and steps down, in ${SEEDS} runs`, () => {
    for (let seed = 0; seed < SEEDS; seed++) {
      const nodes = seed % 3 === 2 ? ["a", "b", "c", "d", "e"] : ["a", "b", "c"];
      const group = new SimulatedGroup(engine, { seed, nodes, bytesPerMs: FAST });
      const { simulation, leader } = group;
      const follower = nodes.find((node) => node !== leader)!;
      limitPackets(group, [leader], seed % 4 < 2);
      group.write(leader, 5000);
      simulation.runFor(100);
      const small = group.write(follower);
      simulation.runFor(5500);
      assert.ok(!small.isExecuted && group.at(leader).isLeaderStalled, `seed ${seed}: it stalls`);
      assert.ok(group.at(follower).isLeaderStalled, `seed ${seed}: its follower knows`);
      simulation.runFor(9000);
      assert.ok(small.isExecuted, `seed ${seed}: the write is executed`);
      simulation.runFor(20_000);
      assert.notEqual(group.leader, leader);
      assert.equal(count(group, STEPPED_DOWN), 1);
      assert.ok(!group.at(follower).isLeaderStalled);
    }
  });

  test(`on ${engine}, a leader keeps leading while a large entry is arriving over a very slow link`, () => {
    const group = new SimulatedGroup(engine, { bytesPerMs: 2 });
    const { simulation, leader } = group;
    const write = group.write(leader, 60_000);
    for (let second = 0; second < 40; second++) {
      for (const at of group.nodes) simulation.request(leader, { type: "arriving", at });
      simulation.runFor(1000);
    }
    assert.ok(write.isExecuted);
    assert.deepEqual(group.notes, []);
  });

  test(`on ${engine}, a leader keeps leading while a long queue of entries drains, even without hints from its driver`, () => {
    const group = new SimulatedGroup(engine, { bytesPerMs: 10 });
    const writes = Array.from({ length: 40 }, () => {
      group.simulation.runFor(700);
      return group.write(group.leader, 10_000);
    });
    group.simulation.runFor(30_000);
    assert.ok(writes.every(({ isExecuted }) => isExecuted));
    assert.deepEqual(group.notes, []);
  });

  test(`on ${engine}, a stalled leader stays while the other members are overloaded`, () => {
    const group = new SimulatedGroup(engine);
    const { simulation, leader, nodes } = group;
    // Mark the leader as slow last, because it would otherwise hand over to a member that is not slow yet.
    for (const node of [...nodes.filter((each) => each !== leader), leader]) {
      simulation.request(node, { type: "health", slow: true });
      simulation.runFor(500);
    }
    limitPackets(group, nodes, false);
    const write = group.write(leader, 5000);
    simulation.runFor(60_000);
    limitPackets(group, [], false);
    simulation.runFor(3000);
    assert.ok(write.isExecuted);
    const ofLeaders = group.notes.filter((note) => /stalled|steppedDown|elected/.test(note));
    assert.deepEqual(ofLeaders, ["stalled", "unstalled"]);
  });

  test(`on ${engine}, the leadership does not flap if no member can send large messages`, () => {
    const group = new SimulatedGroup(engine);
    limitPackets(group, group.nodes, false);
    for (let second = 0; second < 55; second++) {
      const leader = group.nodes.find((node) => group.at(node).log.role === "leader");
      if (leader !== undefined) group.write(leader, 5000);
      group.simulation.runFor(1000);
    }
    assert.equal(count(group, STEPPED_DOWN), 1);
  });
}
