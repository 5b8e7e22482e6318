import assert from "node:assert/strict";
import { test } from "node:test";

import { ValueLost } from "@quorate/consensus";
import { until } from "@quorate/testkit/wait";

import { read } from "../client/requests.ts";
import { Read } from "./opcodes.ts";
import { create, setData } from "../state/requests.fixture.ts";
import { ConnectionClosed, RawClient, serve } from "./server.fixture.ts";

const data = "x".repeat(1000);
const [creation, reading] = [create("/a", { data }), read("getData", "/a")];

test("a read waits for the disk without blocking others, and does not see later writes", async (t) => {
  const { port, store } = await serve(t);
  const [client, other] = [await RawClient.connect(t, port), await RawClient.connect(t, port)];
  await client.request(creation.op, creation.record);
  let loaded: (() => void) | undefined;
  t.mock.method(store.values, "prefetch", () => new Promise<void>((resolve) => (loaded = resolve)));
  const change = setData("/a", "later");
  const replies = [reading, change].map(({ op, record }) => client.request(op, record));
  await until(() => loaded !== undefined);
  assert.equal((await other.request(Read.exists, reading.record)).code, 0);
  loaded!();
  const [first, second] = await Promise.all(replies);
  assert.deepEqual([first!.body.binary(), second!.code], [data, 0]);
});

test("a read of lost data ends its connection without a reply", async (t) => {
  const { port, store } = await serve(t);
  const [client, other] = [await RawClient.connect(t, port), await RawClient.connect(t, port)];
  await client.request(creation.op, creation.record);
  t.mock.method(store.values, "read", () => {
    throw new ValueLost("damaged");
  });
  await assert.rejects(client.request(reading.op, reading.record), ConnectionClosed);
  assert.equal((await other.request(Read.exists, reading.record)).code, 0);
});
