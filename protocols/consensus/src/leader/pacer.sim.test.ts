/**
 * Tests that a leader saves messages during a stream of commands, and that nobody waits long because of it (log-L11).
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";

import type { EngineName } from "../engines.ts";
import { ENGINE_NAMES, SimulatedGroup } from "../simulated-group.fixture.ts";

/** A long hold makes any needless wait stand out. */
const HOLD_MS = 40;
/** The time for a message, a write to the disk, and the answer. */
const ROUND_MS = 4;

/** A group with fast links, whose leader's messages other than heartbeats are counted. */
function countedGroup(engine: EngineName, holdMs: number = HOLD_MS) {
  const group = new SimulatedGroup(engine, { latencyMs: [1, 1], log: { holdMs } });
  const { leader, simulation } = group;
  const followers = group.nodes.filter((node) => node !== leader);
  const received = new Map<NodeId, number>(followers.map((node) => [node, 0]));
  const silent = new Set<NodeId>();
  group.loses = (from, to, _message, isUrgent) => {
    if (from === leader && !isUrgent) received.set(to, received.get(to)! + 1);
    return silent.has(to);
  };
  /** Writes at the leader once in each millisecond. */
  const stream = (ms: number) =>
    Array.from({ length: ms }, () => {
      const write = group.write(leader);
      simulation.runFor(1);
      return write;
    });
  /** The follower that has been sent the most messages comes first. */
  const busiestFirst = () => followers.toSorted((a, b) => received.get(b)! - received.get(a)!) as [NodeId, NodeId];
  const isLevel = (): boolean => followers.every((node) => group.at(node).applied === group.at(leader).applied);
  return { group, leader, simulation, received, silent, stream, busiestFirst, isLevel };
}

/** Makes a request, and returns a function that tells whether it has been answered. */
type Question = (counted: ReturnType<typeof countedGroup>) => () => boolean;

const QUESTIONS: Readonly<Record<string, Question>> = {
  "a follower's command"({ group, busiestFirst }) {
    const write = group.write(busiestFirst()[1]);
    return () => write.isExecuted;
  },
  "a follower's read"({ group, busiestFirst }) {
    const read = group.read(busiestFirst()[1], "linearizable");
    return () => read.length !== undefined;
  },
  "a command without the usual follower"({ group, leader, silent, stream, busiestFirst }) {
    if (silent.size === 0) silent.add(busiestFirst()[0]);
    stream(HOLD_MS);
    const write = group.write(leader);
    return () => write.isExecuted;
  },
};

/** Returns the mean time that a request takes while the leader's stream goes on. */
function meanMs(engine: EngineName, holdMs: number, ask: Question): number {
  const counted = countedGroup(engine, holdMs);
  const [samples, heartbeatMs] = [5, 100];
  let totalMs = 0;
  for (let sample = 0; sample < samples; sample++) {
    // After a heartbeat's time, the leader has forgotten that a follower was waiting.
    counted.stream(heartbeatMs + 10);
    for (const node of counted.received.keys()) counted.received.set(node, 0);
    counted.stream(3);
    for (const isAnswered = ask(counted); !isAnswered(); totalMs++) counted.stream(1);
  }
  return totalMs / samples;
}

for (const engine of ENGINE_NAMES) {
  test(`on ${engine}, a stream of commands costs far fewer than two messages for each, and reaches all members soon`, () => {
    const { simulation, received, stream, isLevel } = countedGroup(engine);
    const writes = stream(200);
    simulation.runFor(ROUND_MS);
    assert.ok(writes.every(({ isExecuted }) => isExecuted));
    const total = [...received.values()].reduce((sum, count) => sum + count);
    assert.ok(total < 1.6 * writes.length, `${total} messages`);
    simulation.runFor(HOLD_MS + ROUND_MS);
    assert.ok(isLevel());
  });

  test(`on ${engine}, the leader delays no message for a single command`, () => {
    const { simulation, stream, isLevel } = countedGroup(engine);
    for (let command = 0; command < 10; command++) {
      stream(1);
      simulation.runFor(ROUND_MS + 1);
      assert.ok(isLevel());
      simulation.runFor(HOLD_MS / 2);
    }
  });

  test(`on ${engine}, the leader sends to another follower if one in its thrifty quorum falls silent`, () => {
    for (const follower of [0, 1]) {
      const { simulation, silent, stream, busiestFirst } = countedGroup(engine);
      stream(50);
      silent.add(busiestFirst()[follower]!);
      const [last] = stream(1);
      simulation.runFor(HOLD_MS + ROUND_MS);
      assert.ok(last!.isExecuted);
    }
  });

  test(`on ${engine}, a stream of reads asks one follower, and the other one if that falls silent`, () => {
    const { group, leader, simulation, silent } = countedGroup(engine);
    const { loses } = group;
    const asked: NodeId[] = [];
    group.loses = (from, to, ...rest) => {
      if (from === leader) asked.push(to);
      return loses(from, to, ...rest);
    };
    const read = (): number => {
      let ms = 0;
      for (const result = group.read(leader, "linearizable"); result.length === undefined; ms++) simulation.runFor(1);
      return ms;
    };
    for (let count = 0; count < 100; count++) assert.ok(read() <= 3);
    assert.ok(asked.length < 130, `${asked.length} messages`);
    for (const follower of group.nodes.filter((node) => node !== leader)) {
      silent.clear();
      for (let count = 0; count < 30; count++) read();
      silent.add(follower);
      assert.ok(read() <= HOLD_MS + 3);
      assert.ok(read() <= 3);
    }
  });

  for (const [name, ask] of Object.entries(QUESTIONS)) {
    test(`on ${engine}, ${name} takes as long during a stream as if nothing were held back`, () => {
      const [held, plain] = [meanMs(engine, HOLD_MS, ask), meanMs(engine, 0, ask)];
      assert.ok(held < plain + 1.5, `${held} ms instead of ${plain} ms`);
    });
  }
}
