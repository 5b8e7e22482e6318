import assert from "node:assert/strict";
import { test } from "node:test";

import type { ServerCall } from "@quorate/grpc";
import { systemClock } from "@quorate/service";

import { LeaderGate, MAX_CUT_OFF_TICKS, type Router } from "./leader-gate.ts";
import { WaitingRoom } from "./waiting-room.ts";

test("a stream that requires a leader outlasts many short elections, but not a long one", () => {
  const group = { fault: "", readFault: "", isCutOff: false };
  const call = { done: false, metadata: () => "true" } as unknown as ServerCall;
  const router: Router = { unary: () => {}, stream: (_, open) => void open(call) };
  let check = (): void => {};
  const every = (_: number, tick: () => void) => {
    check = tick;
    return () => {};
  };
  const clock = { ...systemClock, every };
  const room = new WaitingRoom({ group, clock, timeoutMs: 1000, onError: assert.ifError });
  const gate = new LeaderGate(router, group, room, 1000, clock);
  const ends: string[] = [];
  gate.stream("/etcdserverpb.Watch/Watch", () => ({ onMessage() {}, onEnd() {}, end: (why) => void ends.push(why) }));
  const election = (checks: number): void => {
    group.isCutOff = true;
    gate.onRole();
    for (let i = 0; i < checks; i++) check();
    group.isCutOff = false;
    gate.onRole();
  };

  for (let i = 0; i < 10; i++) election(MAX_CUT_OFF_TICKS - 1);
  assert.deepEqual(ends, []);
  election(MAX_CUT_OFF_TICKS);
  assert.deepEqual(ends, ["etcdserver: no leader"]);
});
