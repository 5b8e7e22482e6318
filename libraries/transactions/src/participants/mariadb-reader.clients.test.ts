/** A server that is read-only in the way of Aurora's readers, which leave `read_only` off. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import mysql, { type RowDataPacket } from "mysql2/promise";

import { MariaDbParticipant } from "./mariadb.ts";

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
