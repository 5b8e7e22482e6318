import assert from "node:assert/strict";
import { test } from "node:test";

import type { Connection } from "./connection.ts";
import { Pool } from "./pool.ts";

test("if all connections hang, the pool opens an extra one once an urgent query has timed out", async () => {
  let logins = 0;
  // The cast is safe, because the pool sends nothing over its connections.
  const open = async (): Promise<Connection> => (logins++, { isClosed: false, close() {} }) as Connection;
  const pool = new Pool({ endpoint: "db1", connections: 1, slowMs: 1, open });
  const acquire = async (isUrgent: boolean, timeoutMs: number): Promise<Connection> =>
    pool.acquire({ isUrgent }, { timeoutMs, isBackground: false });
  // This connection is never given back, like one that is half-open after a failover.
  await acquire(false, 5000);
  for (const isUrgent of [false, true]) await assert.rejects(acquire(isUrgent, 20), /no connection was free/);
  assert.equal(logins, 1);
  await acquire(true, 5000);
  await assert.rejects(acquire(true, 20), /no connection was free/);
  assert.equal(logins, 2);
});
