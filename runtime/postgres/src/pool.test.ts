import assert from "node:assert/strict";
import { test } from "node:test";

import type { Connection } from "./connection.ts";
import { Pool } from "./pool.ts";

test("if all connections hang, an urgent query gets one more after it has run out of time", async () => {
  let logins = 0;
  // The cast is safe, because the pool sends nothing over its connections.
  const open = async (): Promise<Connection> => (logins++, { isClosed: false, close() {} }) as Connection;
  const pool = new Pool({ endpoint: "db1", connections: 1, slowMs: 1, open });
  const take = async (isUrgent: boolean, timeoutMs: number): Promise<Connection> =>
    pool.take({ isUrgent }, { timeoutMs, isBackground: false });
  // This connection is never given back, like one that is half-open after a failover.
  await take(false, 5000);
  for (const isUrgent of [false, true]) await assert.rejects(take(isUrgent, 20), /no connection was free/);
  assert.equal(logins, 1);
  await take(true, 5000);
  await assert.rejects(take(true, 20), /no connection was free/);
  assert.equal(logins, 2);
});
