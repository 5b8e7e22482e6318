import assert from "node:assert/strict";
import { test } from "node:test";

import { MalformedInput } from "@quorate/kernel";

import { AwarenessStates, readStates } from "./awareness-states.ts";

test("beyond the limits of a document, clients stay invisible and harm no others", () => {
  const awareness = new AwarenessStates<string>();
  const state = Buffer.from(JSON.stringify({ cursor: "x".repeat(60_000) }));
  const all = Array.from({ length: 400 }, (_, client) => ({ client, clock: 1, state }));
  const forwarded = awareness.apply(all, { owner: "another node", nowMs: 0 });
  assert.ok(forwarded.length > 200 && forwarded.length < 400);
  assert.ok(awareness.encode(awareness.present()).length <= 17 << 20);
  assert.equal(awareness.count, forwarded.length);
  // Removing the states of departed clients makes room for new ones.
  awareness.remove("another node", 1);
  const own = { client: 1000, clock: 1, state };
  assert.deepEqual(awareness.apply([own], { owner: "own", nowMs: 1 }), [1000]);
  assert.equal(awareness.count, 1);
  assert.equal(readStates(awareness.encode([1000]))[0]?.clock, 1);
});

test("a state does not change with the buffer that it arrived in", () => {
  const awareness = new AwarenessStates<string>();
  const state = Buffer.from('{"name":"Ann"}');
  awareness.apply([{ client: 1, clock: 1, state }], { owner: "a connection", nowMs: 0 });
  state.fill(0);
  assert.equal(Buffer.from(awareness.get(1)!.state).toString(), '{"name":"Ann"}');
});

test("an update with more states than a document can have is refused before they are read", () => {
  const states = new Uint8Array(3 * 30_000);
  const update = Buffer.concat([Buffer.of(0xb0, 0xea, 1), states]);
  assert.throws(() => readStates(update), MalformedInput);
});
