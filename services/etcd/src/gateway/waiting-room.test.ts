/** How long calls and handshakes wait at a member in trouble. The long test has real connections. */

import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test } from "node:test";

import { type ServerCall, Status } from "@quorate/grpc";

import { WaitingRoom } from "./waiting-room.ts";

const TIMEOUT_MS = 7000;
const GO = { "client-api-version": "3.5.0" };

/** Builds the waiting room of a member that is cut off. */
function cutOff() {
  const group = { readFault: "", isCutOff: true };
  const events: string[] = [];
  let now = 0;
  const onError = (error: unknown): void => void events.push(String(error));
  const room = new WaitingRoom({ group, clock: { now: () => now }, timeoutMs: TIMEOUT_MS, onError });
  /** Lets time pass, and returns what the member has done since the last such step. */
  const after = (ms: number): readonly string[] => {
    now += ms;
    room.release();
    room.expire();
    return events.splice(0);
  };
  const hold = (name: string, metadata: Record<string, string> = {}, needsQuorum = true, bytes = 0) => {
    const call = {
      done: false,
      onCancel: undefined as (() => void) | undefined,
      metadata: (key: string) => metadata[key],
      finish: (code: number) => {
        call.done = true;
        events.push(`${name}: ${Object.entries(Status).find(([, each]) => each === code)![0]}`);
      },
    };
    room.hold(call as unknown as ServerCall, needsQuorum, bytes, () => {
      if (name === "broken") throw new Error("a bug");
      events.push(`${name} proceeds`);
    });
    return call;
  };
  const connect = (): void => {
    const socket = { destroyed: false, destroy: () => (socket.destroyed = events.push("closed") > 0) };
    room.admit(socket as unknown as Socket, () => events.push("ready"));
  };
  return { room, group, events, after, hold, connect };
}

test("a member that is cut off keeps only the calls waiting that need a quorum, and accepts connections", () => {
  const { room, after, connect } = cutOff();
  assert.deepEqual([room.mustWait(true), room.mustWait(false)], [true, false]);
  connect();
  assert.deepEqual(after(0), ["ready"]);
});

test("calls outlast the request timeout if they have a deadline, and go on in order unless they have ended", () => {
  const { room, group, after, hold } = cutOff();
  const calls = ["first", "second", "third"].map((name) => hold(name, { "grpc-timeout": "1H" }));
  hold("endless");
  assert.deepEqual(after(TIMEOUT_MS - 1), []);
  assert.deepEqual(after(600_000), ["endless: unavailable"]);
  calls[1]!.done = true;
  group.isCutOff = false;
  assert.deepEqual(after(0), ["first proceeds", "third proceeds"]);
  assert.equal(room.bytes, 0);
});

test("a waiting call of the Go client gets DEADLINE_EXCEEDED after a thirtieth of its deadline, or at the request timeout", () => {
  const { events, after, hold } = cutOff();
  hold("soon", { ...GO, "grpc-timeout": "15S" }).onCancel = () => events.push("cleaned up");
  hold("late", { ...GO, "grpc-timeout": "1H" });
  hold("endless", GO);
  assert.deepEqual(after(499), []);
  assert.deepEqual(after(1), ["soon: deadlineExceeded", "cleaned up"]);
  assert.deepEqual(after(TIMEOUT_MS - 500), ["late: deadlineExceeded", "endless: deadlineExceeded"]);
});

test("all calls wait while the member has a read fault, and afterwards a read does not queue behind a write", () => {
  const { group, after, hold, connect } = cutOff();
  group.readFault = "it has not caught up";
  connect();
  assert.deepEqual(after(30_000), ["closed"]);
  hold("write");
  hold("read", {}, false);
  connect();
  assert.deepEqual(after(1000), []);
  group.readFault = "";
  assert.deepEqual(after(0), ["read proceeds", "ready"]);
});

test("the waiting calls take a bounded amount of memory, which a client frees by giving up", () => {
  const { after, hold } = cutOff();
  const first = hold("first", {}, true, 40 << 20);
  hold("second", {}, true, 40 << 20);
  first.done = true;
  assert.deepEqual(after(0), ["second: resourceExhausted"]);
  hold("third", {}, true, 40 << 20);
  assert.deepEqual(after(0), []);
});

test("a handler that throws ends only its own call", () => {
  const { group, after, hold } = cutOff();
  hold("broken");
  hold("next");
  group.isCutOff = false;
  assert.deepEqual(after(0), ["Error: a bug", "broken: internal", "next proceeds"]);
});
