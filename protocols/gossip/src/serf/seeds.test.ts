import assert from "node:assert/strict";
import { test } from "node:test";

import { serfHarness, type SerfHarness } from "../harness.fixture.ts";

function streams(harness: SerfHarness): readonly string[] {
  return harness.streams().map(({ to, message }) => `${message.type} ${to}`);
}

test("a node pings only the seeds that are not in its member list, and none once it leaves", () => {
  const harness = serfHarness(["b"]);
  harness.request({ type: "setSeeds", addresses: ["a", "b", "s"] });
  harness.fire("seeds");
  assert.deepEqual(streams(harness), ["streamPing s"]);
  harness.request({ type: "leave" });
  harness.fire("seeds");
  const source = { name: "x", address: "x" };
  harness.receiveStream("x", { type: "streamPing", exchange: 1, seq: 0, node: "", source });
  assert.deepEqual(streams(harness), ["streamAck x"]);
});

test("a node joins a seed that answers its ping only if it knows no other member", () => {
  for (const others of [[], ["b"]]) {
    const harness = serfHarness(others);
    harness.request({ type: "setSeeds", addresses: ["s"] });
    harness.receiveStream("s", { type: "streamAck", exchange: 0, seq: 0 });
    assert.deepEqual(streams(harness), others.length === 0 ? ["pushPull s"] : []);
  }
});
