import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";

import { atMost, startTimer } from "@quorate/net/wait";

import { type CallOptions, checkCall, closeTimeout, waitFor } from "./call-options.ts";
import { pause } from "./time.ts";

const NEVER = new Promise<never>(() => {});

test("a call with an aborted signal is cancelled before it has any effect", () => {
  const reason = new Error("shutdown");
  const expected = { name: "QuorateError", code: "cancelled", outcome: "never", cause: reason };
  assert.throws(() => checkCall({ signal: AbortSignal.abort(reason) }), expected);
});

test("an invalid signal or timeout throws a TypeError or a RangeError", () => {
  const check = (options: unknown) => () => checkCall(options as CallOptions);
  for (const options of [{ signal: new AbortController() }, { signal: null }, { timeoutMs: "5" }, { timeout: 5 }]) {
    assert.throws(check(options), TypeError);
  }
  for (const timeoutMs of [0, -1, NaN]) assert.throws(check({ timeoutMs }), RangeError);
  checkCall({ timeoutMs: Infinity, signal: undefined });
});

test("close accepts a timeout of 0", () => {
  assert.equal(closeTimeout({ timeoutMs: 0 }, 5), 0);
  assert.equal(closeTimeout({}, 5), 5);
  assert.throws(() => closeTimeout({ timeoutMs: -1 }, 5), RangeError);
});

test("a wait that is cut short reports the call's outcome", async () => {
  const timedOut = { code: "unavailable", outcome: "unknown", summary: "no answer within 1 ms" };
  await assert.rejects(waitFor(NEVER, { timeoutMs: 1 }, "no answer", "unknown"), timedOut);
  const controller = new AbortController();
  const waiting = waitFor(NEVER, { signal: controller.signal }, "no answer", "unknown");
  controller.abort();
  await assert.rejects(waiting, { code: "cancelled", outcome: "unknown" });
  await assert.rejects(waitFor(NEVER, { signal: controller.signal }, "no answer"), { outcome: "never" });
});

test("a wait leaves no listener on a long-lived signal", async () => {
  const { signal } = new AbortController();
  assert.equal(await waitFor(Promise.resolve(1), { signal }, "no answer"), 1);
  await assert.rejects(waitFor(Promise.reject(new Error("own")), { signal }, "no answer"), /own/);
  await assert.rejects(waitFor(NEVER, { signal, timeoutMs: 1 }, "no answer"));
  assert.equal(getEventListeners(signal, "abort").length, 0);
});

test("a timeout that is too long for a timer does not end at once", async () => {
  await waitFor(pause(5), { timeoutMs: 2 ** 40 }, "no answer");
  assert.equal(await atMost(Infinity, pause(5)), true);
  assert.equal(await atMost(0, NEVER), false);
});

test("a deadline that has passed starts a timer of 0 ms, because Node warns of a negative delay", (t) => {
  const { mock } = t.mock.method(globalThis, "setTimeout");
  clearTimeout(startTimer(-5, () => {}));
  assert.equal(mock.calls[0]?.arguments[1], 0);
});
