/** A server that is read-only in the way of Aurora's readers, which leave `read_only` off. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import mysql, { type RowDataPacket } from "mysql2/promise";

import type { DistributedTransaction } from "../client/index.ts";
import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { collecting } from "../services.fixture.ts";
import { MariaDbParticipant } from "./mariadb.ts";
import { withPassword } from "./participant.ts";

test("a server with innodb_read_only is not taken for the primary, and keeps no connection of ours", async (t) => {
  const server = new MariaDbServer();
  atEnd(t, () => server.remove());
  await server.start();
  await server.stop();
  await server.start(["--innodb-read-only"]);
  const { url, password } = server;
  const participant = new MariaDbParticipant({ name: "stock", url, password, connections: 1 });
  atEnd(t, () => participant.close());
  const admin = await mysql.createConnection({ uri: server.adminUrl, password });
  atEnd(t, () => admin.end());
  const connections = async (): Promise<number> => {
    const [[row]] = await admin.query<RowDataPacket[]>("SHOW GLOBAL STATUS LIKE 'Connections'");
    return Number(row!["Value"]);
  };
  const before = await connections();
  for (let round = 0; round < 3; round++) await assert.rejects(participant.checkPrimary(), /read-only/);
  assert.equal(await connections(), before + 3);
});

test("the application's connection is dropped once a server with innodb_read_only has refused its write", async (t) => {
  const server = new MariaDbServer();
  atEnd(t, () => server.remove());
  await server.start();
  const { url, password } = server;
  const client = new PooledClient({ m: withPassword(url, password) }, { logger: collecting([]) });
  atEnd(t, () => client.close());
  const admin = await mysql.createConnection({ uri: url, password });
  await admin.query("CREATE TABLE items (id int PRIMARY KEY)");
  await admin.end();
  await client.run(async () => {}, { timeoutMs: 60_000 });
  await server.stop();
  await server.start(["--innodb-read-only"]);
  const sessions = new Set<unknown>();
  const write = async (tx: DistributedTransaction): Promise<void> => {
    sessions.add((await query(tx, "m", "SELECT connection_id() AS id"))[0]!["id"]);
    await query(tx, "m", "INSERT INTO items VALUES (1)");
  };
  for (let round = 0; round < 2; round++) await assert.rejects(client.run(write, { timeoutMs: 60_000 }), /read.only/);
  assert.equal(sessions.size, 2);
});
