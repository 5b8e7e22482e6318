/** A MariaDB or MySQL server named `stock` and a service `alice`, for all tests of the importing file. */

import { after, before, beforeEach, type TestContext, type TestOptions } from "node:test";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { until } from "@quorate/testkit/wait";
import mysql, { type RowDataPacket } from "mysql2/promise";

import type { Transactions } from "../client/index.ts";
import { addressOf, PooledClient, send, type Stock } from "../enlist/pools.fixture.ts";
import { Observer } from "../observer.fixture.ts";
import { Account, collecting } from "../services.fixture.ts";
import type { MariaDbBranch } from "./mariadb-branch.ts";
import { MariaDbParticipant } from "./mariadb.ts";
import { type BranchLimits, QUERY_MS, shutDown } from "./participant.ts";
import { assertReplacesConnections, type Proxy, startProxy } from "./proxy.fixture.ts";

export const isMySql: boolean = MariaDbServer.isMySql;
export const onlyMariaDb: TestOptions = { skip: isMySql && "MySQL behaves differently" };
export const onlyMySql: TestOptions = { skip: !isMySql && "MariaDB behaves differently" };
export const server: MariaDbServer = new MariaDbServer();
export const alice: Account = new Account(100);
export const limits: BranchLimits = { lockMs: 1000, idleMs: 2000 };
export let observer: Observer;
export let transactions: Transactions<Stock>;
export let participant: MariaDbParticipant;
export let admin: mysql.Connection;

before(async () => {
  await server.start();
  await alice.start();
  const { url, password } = server;
  observer = new Observer({ stock: addressOf(server), alice: alice.url });
  await observer.directory.check("stock");
  transactions = new PooledClient<Stock>(
    { stock: addressOf(server) },
    { participants: { alice: alice.url }, retry: true, logger: collecting([]) },
  );
  participant = new MariaDbParticipant({ name: "stock", url, password, connections: 4 });
  await connectAdmin();
  await admin.query("CREATE TABLE items (name varchar(20) PRIMARY KEY, count int) ENGINE=InnoDB");
});

beforeEach(async () => {
  await admin.query("DELETE FROM items");
  alice.balance = 100;
});

after(async () => {
  await admin.end();
  await participant.close();
  await transactions.close();
  await observer.stop();
  await alice.stop();
  await server.remove();
});

export async function rows(text: string): Promise<readonly RowDataPacket[]> {
  return (await admin.query<RowDataPacket[]>(text))[0];
}

export async function countItems(): Promise<number> {
  return (await rows("SELECT * FROM items")).length;
}

export function withOneConnection(t: TestContext): MariaDbParticipant {
  const { url, password } = server;
  const single = new MariaDbParticipant({ name: "stock", url, password, connections: 1 });
  t.after(() => single.close());
  return single;
}

/** A participant with one connection, through a proxy. */
export async function behindProxy(
  t: TestContext,
  queryMs: number = QUERY_MS,
): Promise<Proxy & { readonly single: MariaDbParticipant }> {
  const proxy = await startProxy(t, server.url);
  const { password } = server;
  const single = new MariaDbParticipant({ name: "stock", url: proxy.url, password, connections: 1, queryMs });
  return { ...proxy, single };
}

export async function assertFreesPool(t: TestContext): Promise<void> {
  const { single, hangAt } = await behindProxy(t, 100);
  t.after(() => shutDown(single));
  const resetPacket = "\x01\0\0\0\x1f";
  hangAt(resetPacket);
  await single.committed(["q.l.1.1"]).catch(() => {});
  await assertReplacesConnections(single, () => hangAt("autocommit"));
}

/** A prepared branch that inserts an item. */
export async function prepared(tx: string): Promise<MariaDbBranch> {
  const branch = await participant.begin(tx, limits);
  await send(branch, "INSERT INTO items VALUES ('lamp', 1)");
  await branch.prepare();
  return branch;
}

/**
 * Resets a branch's session, as pools do with a released connection. The real client never releases a connection that
 * has a prepared branch.
 */
export function resetSession(branch: MariaDbBranch): Promise<void> {
  return new Promise((resolve) => Object(branch.link.real).reset(resolve));
}

export function untilNothingIsInDoubt(): Promise<unknown> {
  return until("nothing is in doubt", async () => {
    return (await observer.list()).transactions.length === 0;
  });
}

export async function connectAdmin(): Promise<void> {
  const { adminUrl, password } = server;
  admin = await mysql.createConnection(adminUrl.replace("@", `:${password}@`));
}
