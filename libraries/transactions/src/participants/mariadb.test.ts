import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";

import { Link } from "./link.ts";
import { MariaDbBranch } from "./mariadb-branch.ts";
import { MariaDbParticipant } from "./mariadb.ts";

/** The result of a commit in which the statement that begins with `start` gets an error. */
function commitWith(start: string, errno: number): Promise<unknown> {
  const query = (sql: string, _: unknown, callback: (error: unknown) => void) =>
    callback(sql.startsWith(start) ? Object.assign(new Error("failed"), { errno }) : null);
  const link = new Link({ query, unprepare() {}, on() {}, destroy() {} });
  return new MariaDbBranch({ link, tx: "q.l.1.1", participant: "stock" } as never).commit();
}

test("no error in answer to the commit is taken for a rollback", async () => {
  const [deadlock, duringCommit, fromProxy, lostSocket] = [1213, 1180, 2013, 45_009];
  for (const errno of [deadlock, duringCommit, fromProxy])
    assert.equal(Object(await commitWith("COMMIT", errno)).error.errno, errno);
  assert.equal(await commitWith("COMMIT", lostSocket), "unknown");
});

test("the driver mariadb, which keeps the server's status on its connection, reveals an implicit commit at once", async () => {
  const info = { status: 1 };
  const link = new Link({ query: async () => ({}), info });
  const options = { link, tx: "q.l.1.1", limits: { lockMs: 1000, idleMs: 1000 }, explain: (error: Error) => error };
  const branch = new MariaDbBranch(options as never);
  await branch.begin("BEGIN");
  branch.onResult(null, {});
  assert.equal(branch.checkStatement(), undefined);
  info.status = 0;
  branch.onResult(null, {});
  assert.match(String(branch.checkStatement()), /has ended the transaction/);
});

test("a commit stands even if the session's settings cannot be restored", async () => {
  assert.equal(await commitWith("SET", 1231), "committed");
});

test("a branch releases every user lock that it has taken, so that none stays on the pool's connection", async () => {
  for (const end of ["commit", "abort"]) {
    let sent = "";
    const query = (sql: string, _: unknown, callback: (error: null) => void) => ((sent += sql), callback(null));
    const link = new Link({ query, unprepare() {} });
    const limits = { lockMs: 1000, idleMs: 1000 };
    const branch = new MariaDbBranch({ link, tx: "q.l.1.1", participant: "stock", limits } as never);
    await branch.begin("BEGIN");
    for (const notes of [["one"], ["one", "two"]]) await branch.note(notes);
    await branch.claim();
    await (end === "commit" ? branch.commit() : branch.settle("aborted"));
    const locks = (call: string) => sent.match(new RegExp(`(?<=${call}\\()[^,)]+`, "g"))!.toSorted();
    assert.equal(locks("GET_LOCK").length, 5);
    assert.deepEqual(locks("RELEASE_LOCK"), locks("GET_LOCK"));
  }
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
