import assert from "node:assert/strict";
import { test } from "node:test";

import { traced } from "./tracing.ts";

const REGISTRY = Symbol.for("opentelemetry.js.api.1");

function broken(): never {
  throw new Error("a span processor has failed");
}

const span = { setAttributes: broken, addEvent: broken, setStatus: broken, recordException: broken, end: broken };
type Start = (name: string, options: object, work: (started: object) => unknown) => unknown;
const starting = (startActiveSpan: Start) => ({ getTracer: () => ({ startActiveSpan }) });
const PROVIDERS = {
  "for its tracer": { getTracer: broken },
  "before the work": starting(broken),
  "in the span's methods": starting((_name, _options, work) => work(span)),
  "after the work has begun": starting((_name, _options, work) => [work(span), broken()]),
};

for (const [where, trace] of Object.entries(PROVIDERS)) {
  test(`a provider that throws ${where} changes no result, and the work runs once`, async (t) => {
    Reflect.set(globalThis, REGISTRY, { trace });
    t.after(() => Reflect.deleteProperty(globalThis, REGISTRY));
    let runs = 0;
    const result = await traced("put", {}, async (own) => {
      own?.addEvent("acquired");
      return ++runs;
    });
    assert.deepEqual([result, runs], [1, 1]);
    await assert.rejects(
      traced("put", {}, () => Promise.reject(new Error("own"))),
      /own/,
    );
  });
}
