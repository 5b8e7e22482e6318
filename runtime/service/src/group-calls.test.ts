import assert from "node:assert/strict";
import { test } from "node:test";

import { type ReplicaResponse, ValueLost } from "@quorate/consensus";

import { FakeClock } from "./conformance/fake-clock.ts";
import { type CallableGroup, GroupCalls, type GroupCallsOptions } from "./group-calls.ts";

type Response = ReplicaResponse<string>;

/** Creates `GroupCalls` on a fake group whose responses the test controls. */
function setUp(options: Partial<GroupCallsOptions> = {}) {
  const asked: ((response: Response) => void)[] = [];
  const withdrawn: number[] = [];
  const group: CallableGroup<string> = {
    submit: (_command, onResponse) => asked.push(onResponse),
    withdraw: (command) => void withdrawn.push(command),
    whenReadable: (_level, onResponse) => void asked.push(onResponse),
  };
  const clock = new FakeClock();
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const calls = new GroupCalls(group, { timeoutMs: 900, clock, onError, ...options });
  const outcomes: unknown[] = [];
  const reply = (outcome: unknown): void => void outcomes.push(outcome);
  return { asked, calls, clock, errors, outcomes, reply, withdrawn };
}

const COMMAND = new Uint8Array(10);

function rejected(definite: boolean): Response {
  return { type: "rejected", reason: "lostLeadership", leader: undefined, definite };
}

test("each response of the group is mapped to its outcome", () => {
  const { asked, calls, outcomes, reply } = setUp();
  for (let i = 0; i < 4; i++) calls.execute(COMMAND, reply);
  for (let i = 0; i < 2; i++) calls.read("linearizable", reply);
  asked[0]!({ type: "executed", result: "a" });
  asked[1]!(rejected(true));
  asked[2]!(rejected(false));
  asked[3]!({ type: "rejected", reason: "overloaded", leader: undefined, definite: true });
  asked[4]!({ type: "readable", index: 1 });
  asked[5]!(rejected(false));
  assert.deepEqual(outcomes, [
    { type: "done", result: "a" },
    { type: "refused", reason: "unavailable" },
    { type: "unknown", reason: "leaderLost" },
    { type: "refused", reason: "tooManyPending" },
    { type: "done", result: undefined },
    { type: "refused", reason: "unavailable" },
  ]);
  assert.equal(calls.size, 0);
});

test("a call without a response times out, its command is withdrawn, and its late response is dropped", () => {
  const { asked, calls, clock, outcomes, reply, withdrawn } = setUp();
  calls.execute(COMMAND, reply);
  clock.pass(1201);
  assert.deepEqual(withdrawn, [1]);
  asked[0]!({ type: "executed", result: "late" });
  assert.deepEqual(outcomes, [{ type: "timeout" }]);
});

test("all calls can be ended as if they had timed out", () => {
  const { calls, outcomes, reply, withdrawn } = setUp();
  for (let i = 0; i < 2; i++) calls.execute(COMMAND, reply);
  calls.expireAll();
  assert.deepEqual(withdrawn, [1, 2]);
  assert.deepEqual(outcomes, [{ type: "timeout" }, { type: "timeout" }]);
  assert.equal(calls.size, 0);
});

test("commands that are too large and calls beyond the limit are refused at once", () => {
  const { asked, calls, outcomes, reply } = setUp({ commandBytes: 10, pendingCalls: 1 });
  calls.execute(new Uint8Array(11), reply);
  calls.execute(COMMAND, reply);
  calls.read("local", reply);
  assert.deepEqual(outcomes, [
    { type: "refused", reason: "tooLarge" },
    { type: "refused", reason: "tooManyPending" },
  ]);
  assert.equal(asked.length, 1);
});

test("a reply callback that throws is called again with an unknown outcome", () => {
  const { asked, calls, errors } = setUp();
  const seen: string[] = [];
  calls.execute(COMMAND, (outcome) => {
    seen.push(outcome.type);
    if (outcome.type === "done") throw new RangeError("too large to encode");
  });
  asked[0]!({ type: "executed", result: "a" });
  assert.deepEqual(seen, ["done", "unknown"]);
  assert.equal(errors.length, 1);
});

test("if a reply callback reads a damaged value, the call ends as if the node had stopped", () => {
  const { asked, calls, errors, outcomes } = setUp();
  calls.read("local", (outcome) => {
    if (outcome.type === "done") throw new ValueLost("damaged");
    outcomes.push(outcome);
  });
  asked[0]!({ type: "readable", index: 1 });
  assert.deepEqual([outcomes, errors], [[{ type: "unknown", reason: "stopped" }], []]);
});

test("a slow operation, such as a membership change, has the same timeout as a call", async () => {
  const { calls, clock, outcomes, reply } = setUp();
  calls.follow(Promise.resolve(7), reply);
  calls.follow(Promise.reject(new Error("lost")), reply);
  calls.follow(new Promise(() => {}), reply);
  await new Promise(setImmediate);
  clock.pass(1201);
  assert.deepEqual(outcomes, [
    { type: "done", result: 7 },
    { type: "unknown", reason: "leaderLost" },
    { type: "timeout" },
  ]);
});

test("closing ends pending calls and refuses new ones", () => {
  const { calls, clock, outcomes, reply } = setUp();
  calls.execute(COMMAND, reply);
  calls.close();
  calls.execute(COMMAND, reply);
  assert.deepEqual(outcomes, [
    { type: "unknown", reason: "stopped" },
    { type: "refused", reason: "stopped" },
  ]);
  assert.equal(clock.running, 0);
});
