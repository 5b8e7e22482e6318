/** When a member that is cut off answers handshakes and turns calls away. The long test has real connections. */

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { test, type TestContext } from "node:test";

import type { ServerCall } from "@quorate/grpc";
import { systemClock } from "@quorate/service";

import { Isolation, type IsolationParts, PATIENCE } from "./isolation.ts";

const TIMEOUT_MS = 7000;

/** Builds an `Isolation` for a fake member that has no leader. The returned functions connect, write and advance a fake clock. */
function leaderless(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const events: string[] = [];
  let endRead: (() => void) | undefined;
  const group = { hasCaughtUp: true, fault: "", log: {}, read: () => new Promise<void>((end) => (endRead = end)) };
  const isolation = new Isolation({
    group: group as unknown as IsolationParts["group"],
    clock: { ...systemClock, now: () => Date.now() },
    timeoutMs: TIMEOUT_MS,
    askToReconnect: () => events.push("goaway"),
  });
  /** Lets time pass, and returns what the member has done to its clients since the last such step. */
  const after = (ms: number): readonly string[] => {
    t.mock.timers.tick(ms);
    return events.splice(0);
  };
  const notice = (): void => {
    for (let i = 0; i <= PATIENCE; i++) isolation.check();
    assert.deepEqual(after(0), ["goaway"]);
  };
  const connect = (): void => {
    const socket = Object.assign(new EventEmitter(), { destroy: () => events.push("closed") }) as unknown as Socket;
    isolation.admit(socket, (idleMs) => events.push(idleMs === undefined ? "ready" : "ready for a moment"));
  };
  const write = (remainingMs: number, hasleader?: string): void => {
    const call = {
      socket: {},
      metadata: () => hasleader,
      finish: () => events.push("failed"),
      postpone: () => ({ remainingMs, resume: () => events.push("resumed") }),
      turnAway: () => events.push("turned away") > 0,
    } as unknown as ServerCall;
    assert.ok(isolation.keepsAway(call));
    isolation.postpone(call, () => events.push("executed"));
  };
  return { isolation, group, after, notice, connect, write, regainQuorum: () => Promise.resolve(endRead!()) };
}

test("a handshake is answered late, and not at all by a member that has not caught up", (t) => {
  const { group, after, notice, connect } = leaderless(t);
  notice();
  connect();
  assert.deepEqual([after(599), after(301)], [[], ["ready for a moment"]]);
  group.hasCaughtUp = false;
  connect();
  assert.deepEqual([after(29_999), after(1)], [[], ["closed"]]);
});

test("a write waits for a part of its time, unless the member has been cut off for long", (t) => {
  const { after, notice, write } = leaderless(t);
  notice();
  write(3000);
  write(Infinity);
  assert.deepEqual([after(749), after(1), after(2699), after(1)], [[], ["turned away"], [], ["turned away"]]);
  after(2 * TIMEOUT_MS);
  write(Infinity);
  assert.deepEqual(after(0), ["turned away"]);
});

test("a waiting write and a waiting handshake go on when the quorum returns", async (t) => {
  const { after, notice, connect, write, regainQuorum } = leaderless(t);
  notice();
  write(Infinity);
  connect();
  await regainQuorum();
  assert.deepEqual(after(TIMEOUT_MS), ["resumed", "executed", "ready"]);
});

test("a member with a fault holds a handshake back until the fault is over", (t) => {
  const { isolation, group, after, connect } = leaderless(t);
  group.fault = "the disk hangs";
  connect();
  assert.deepEqual(after(0), []);
  group.fault = "";
  isolation.review();
  assert.deepEqual(after(0), ["ready"]);
});

test("a write that requires a leader fails at once", (t) => {
  const { after, notice, write } = leaderless(t);
  notice();
  write(Infinity, "true");
  assert.deepEqual(after(0), ["failed"]);
});
