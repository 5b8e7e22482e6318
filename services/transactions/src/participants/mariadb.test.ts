import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";

import { Link } from "./link.ts";
import { MariaDbBranch } from "./mariadb-branch.ts";
import { MariaDbParticipant } from "./mariadb.ts";

/** The result of a commit in which the statement that begins with `start` gets an error. */
function commitWith(start: string, errno: number): Promise<string> {
  const query = (sql: string, _: unknown, callback: (error: unknown) => void) =>
    callback(sql.startsWith(start) ? Object.assign(new Error("failed"), { errno }) : null);
  const link = new Link({ query, unprepare() {}, on() {}, destroy() {} });
  return new MariaDbBranch({ link, tx: "q.l.1.1", participant: "stock" } as never).commit();
}

test("after an error during the commit the outcome is unknown; after a rollback it is an abort", async () => {
  const [duringCommit, rolledBack, lostSocket] = [1401, 1402, 45_009];
  for (const errno of [duringCommit, lostSocket]) assert.equal(await commitWith("COMMIT", errno), "unknown");
  await assert.rejects(commitWith("COMMIT", rolledBack), { errno: rolledBack });
});

test("a commit stands even if the session's settings cannot be restored", async () => {
  assert.equal(await commitWith("SET", 1231), "committed");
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
