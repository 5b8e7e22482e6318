import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";

import { MariaDbBranch, type MariaDbBranchOptions } from "./mariadb-branch.ts";
import { MariaDbParticipant } from "./mariadb.ts";

/** The result of a commit to which the server answers with an error. */
function commitWith(code: string): Promise<string> {
  const query = (sql: string, callback: (error: unknown) => void) =>
    callback(sql.startsWith("XA COMMIT") ? Object.assign(new Error(code), { code }) : null);
  const connection = { connection: { query } };
  const login = { isMariaDb: false, level: "READ COMMITTED", assignments: [] };
  const limits = { lockMs: 1, idleMs: 1 };
  const options = { connection, login, limits, tx: "q.l.1.1", participant: "stock", branches: "branches" };
  return new MariaDbBranch(options as unknown as MariaDbBranchOptions).commit();
}

test("after an error during the commit the outcome is unknown; after a rollback it is an abort", async () => {
  assert.equal(await commitWith("ER_XAER_RMERR"), "unknown");
  await assert.rejects(commitWith("ER_XA_RBROLLBACK"), /ER_XA_RBROLLBACK/);
});

test("destroy also ends a connection that is still logging in, so that it does not keep the process alive", async (t) => {
  const server = createServer((socket) => socket.on("error", () => {}).resume());
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `mysql://127.0.0.1:${(server.address() as AddressInfo).port}/stock`;
  const stock = new MariaDbParticipant({ name: "stock", url, password: undefined, connections: 1 });
  const rejected = assert.rejects(stock.check(), /Connection lost/);
  await once(server, "connection");
  stock.destroy();
  await rejected;
});
