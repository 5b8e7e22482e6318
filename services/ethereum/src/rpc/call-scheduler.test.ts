import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settled } from "node:timers/promises";

import { open } from "../execution-client.fixture.ts";
import { Filters } from "./filters.ts";
import { rpcMethods } from "./methods.ts";
import { CallScheduler } from "./call-scheduler.ts";

test("a client with many calls leaves room for others, and they take turns", async () => {
  const turns = new CallScheduler({ totalMax: 3, perClientMax: 2 });
  const begun: string[] = [];
  const ends: (() => void)[] = [];
  const calls = ["a", "a", "a", "a", "b", "b"].map((client) => {
    return turns.run(client, () => {
      begun.push(client);
      return new Promise<void>((resolve) => ends.push(resolve));
    });
  });
  await settled();
  assert.deepEqual(begun, ["a", "a", "b"]);
  while (ends.length > 0) {
    ends.shift()!();
    await settled();
  }
  assert.deepEqual(begun, ["a", "a", "b", "a", "b", "a"]);
  await Promise.all(calls);
});

test("a long call does not delay others", async () => {
  const client = await open();
  const filters = new Filters(client);
  const send = client.pool.add.bind(client.pool);
  const methods = rpcMethods({ client, send, version: "", peers: () => 0 }, filters);
  const ended: string[] = [];
  const call = async (name: string, ...params: readonly unknown[]): Promise<void> => {
    await Promise.resolve(methods["eth_call"]!(params)).catch(() => {});
    ended.push(name);
  };
  const to = `0x${"11".repeat(20)}`;
  // The code is an endless loop: JUMPDEST, PUSH0, JUMP.
  const loop = call("long", { to, gas: "0x300000" }, "latest", { [to]: { code: "0x5b5f56" } });
  await call("short", { to });
  await loop;
  assert.deepEqual(ended, ["short", "long"]);
  filters.close();
});
