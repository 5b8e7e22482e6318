import assert from "node:assert/strict";
import { test } from "node:test";

import { Bloom } from "@ethereumjs/vm";

import { extend, open } from "../execution-client.fixture.ts";
import { Filters } from "./filters.ts";
import { logsOf, readLogFilter } from "./log-filter.ts";

test("a filter that is not polled is removed while the chain goes on", async (t) => {
  const client = await open();
  const filters = new Filters(client);
  const id = filters.add({ type: "blocks" });
  const now = performance.now();
  t.mock.method(performance, "now", () => now + 300_001);
  await client.chain.adopt((await extend(client, client.chain.head)).hash);
  assert.throws(() => filters.kindOf(id), /filter not found/);
  filters.close();
});

test("a block does not cost a hash for each address of a filter", async (t) => {
  const { chain } = await open();
  const check = t.mock.method(Bloom.prototype, "check");
  const address = ["11", "22", "33"].map((byte) => `0x${byte.repeat(20)}`);
  assert.deepEqual(logsOf(chain.head, readLogFilter({ address })), []);
  assert.equal(check.mock.callCount(), 0);
});

test("the addresses in a client's filters are limited, and leave room for other clients", async () => {
  const filters = new Filters(await open());
  const address = Array.from({ length: 950 }, (_, i) => `0x${String(i).padStart(40, "0")}`);
  const kind = { type: "logs", filter: readLogFilter({ address }), from: 0, to: 0 } as const;
  const ids = Array.from({ length: 500 }, () => filters.add(kind, "10.0.0.1"));
  assert.throws(() => filters.add(kind, "10.0.0.1"), /too many filters/);
  filters.remove(ids[0]);
  filters.add(kind, "10.0.0.1");
  filters.add(kind, "10.0.0.2");
  filters.close();
});
