import assert from "node:assert/strict";
import http from "node:http";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import v8 from "node:v8";
import vm from "node:vm";

import { until } from "@quorate/testkit/wait";

import { simulate } from "./simulate.ts";
import type { TestContext } from "./test-context.ts";

v8.setFlagsFromString("--expose-gc");
const collectGarbage = vm.runInNewContext("gc") as () => void;

/** Each function leaves something unfinished on a host, and that thing refers to `held`. */
const LEFTOVERS: Record<string, (held: object[], context: TestContext) => unknown> = {
  "a listener on AbortSignal.any": (held) => {
    const signal = AbortSignal.any([new AbortController().signal]);
    signal.addEventListener("abort", () => held.pop());
    signal.addEventListener("abort", () => held.pop(), { capture: true });
  },
  "a listener on AbortSignal.timeout": (held) =>
    AbortSignal.timeout(60_000).addEventListener("abort", () => held.pop()),
  "a reference to an AbortSignal.timeout": (held) => held.push(AbortSignal.timeout(60_000)),
  "an open HTTP request": (held) =>
    new Promise((resolve) => {
      http.createServer((_, response) => response.write(String(held.length))).listen(80);
      http.get("http://worker", resolve);
    }),
  "an idle connection in the global agent": (held) => {
    http.createServer((_, response) => response.end(String(held.length))).listen(80);
    http.get("http://worker", (response) => response.resume());
    return sleep(100);
  },
  "an open live map": (held, { cluster }) => cluster.connect().live("a/", () => held.pop()),
};

for (const [name, leave] of Object.entries(LEFTOVERS)) {
  test(`a finished run is garbage collected although a host has left ${name}`, async () => {
    const runs: WeakRef<object>[] = [];
    await simulate({ seeds: 2, faults: [] }, async (context) => {
      const held: object[] = [];
      runs.push(new WeakRef(held));
      await context.host("worker", () => leave(held, context)).done;
    });
    // The latest run is exempt, because the runtime may still refer to the code that it has executed last.
    const finished = runs.slice(0, -1);
    // One collection is not always enough. A WeakRef keeps its target alive until the current turn of the event loop
    // has ended, and V8 holds on to a function and its variables while another thread optimizes it.
    await until("the finished runs are collected", () => {
      collectGarbage();
      return finished.every((run) => run.deref() === undefined);
    });
  });
}

test("AbortSignal.timeout on a host has Node's reason and rejects an invalid delay", () =>
  simulate({ seeds: 1, faults: [] }, async () => {
    const signal = AbortSignal.timeout(100);
    await sleep(99);
    assert.equal(signal.aborted, false);
    await sleep(1);
    assert.ok(signal.reason instanceof DOMException);
    assert.equal(signal.reason.name, "TimeoutError");
    assert.throws(() => AbortSignal.timeout(-1), { code: "ERR_OUT_OF_RANGE" });
  }));
