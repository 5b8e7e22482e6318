/** Sends random bytes to the client port. Bad input may close its own connection, but must affect nothing else. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { Code } from "../state/errors.ts";
import { create, multi, setData } from "../state/requests.fixture.ts";
import { Read } from "./opcodes.ts";
import { RawClient, serve } from "./server.fixture.ts";

const PACKETS = 3000;
const TYPES = [...Object.values(Read), 1, 2, 5, 7, 13, 14, 15, 16, 19, 20, 21, 23, -10, -11, 0, 999];

test("randomly altered requests do not affect the server or its other clients", async (t) => {
  const { port, store } = await serve(t);
  const witness = await RawClient.connect(t, port);
  const random = new Random(7);
  const samples = [create("/a"), setData("/a", "x"), multi(create("/b"), setData("/b", "y"))];
  let client = await RawClient.connect(t, port);
  for (let number = 0; number < PACKETS; number++) {
    const record = samples[random.below(samples.length)]!.record.slice();
    for (let change = random.below(4); change > 0; change--) {
      record[random.below(record.length)] = random.below(256);
    }
    client.begin(TYPES[random.below(TYPES.length)]!, record.subarray(0, random.below(record.length + 1)));
    if (number % 100 === 99) await new Promise((resolve) => setImmediate(resolve));
    if (client.isClosed) client = await RawClient.connect(t, port);
  }
  const { op, record } = create("/alive");
  assert.equal((await witness.request(op, record)).code, Code.ok);
  assert.ok(store.tree.find("/alive") !== undefined);
});

test("a password of another length is refused before it enters the log", async (t) => {
  const { port, store } = await serve(t);
  const { session } = await RawClient.connect(t, port);
  const { zxid } = store;
  const forged = await RawClient.connect(t, port, { session, password: "x".repeat(100_000) });
  assert.deepEqual([forged.session, store.zxid], [0, zxid]);
});

test("a connection that sends random bytes instead of a handshake is closed", async (t) => {
  const { port } = await serve(t);
  const random = new Random(8);
  for (let number = 0; number < 50; number++) {
    const client = new RawClient(t, port);
    client.raw(Uint8Array.from({ length: 60 }, () => 128 + random.below(128)));
    await client.closed;
  }
});
