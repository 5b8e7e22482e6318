import assert from "node:assert/strict";
import { test } from "node:test";

import type { TraceEvent, TraceFile } from "@quorate/lab";

import { withoutInternals } from "./timeline.ts";

test("a trace with a cluster shows the application's steps and the faults, but no heartbeats or silent timers", () => {
  const at = { step: 1, atMs: 1 };
  const events: readonly TraceEvent[] = [
    { ...at, node: "n1", kind: "message", text: "heartbeat", effects: [] },
    { ...at, node: "n1", kind: "stop", text: "crash", effects: [] },
    { ...at, node: "shop", kind: "timer", text: "silent", effects: [] },
    { ...at, node: "shop", kind: "timer", text: "asks", effects: [{ type: "note", text: "asks n1" }] },
    { ...at, node: "shop", kind: "message", text: "order", effects: [] },
  ];
  const trace: TraceFile = { format: "quorate-trace-1", title: "", nodes: ["n1", "shop"], events };
  assert.deepEqual(
    withoutInternals({ ...trace, members: ["n1"] }).map(({ text }) => text),
    ["crash", "asks", "order"],
  );
  assert.deepEqual(withoutInternals(trace), events);
});
