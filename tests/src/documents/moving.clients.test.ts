/** Moves documents away from a real PostgreSQL that another instance still uses. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";

import { startInstance } from "./instance.fixture.ts";

const postgres = new PostgresServer();

before(() => postgres.start(["fsync=off"]));
after(() => postgres.remove());

test("an instance that still runs during a move acknowledges only what the target has", async (t) => {
  const database = await postgres.addDatabase("moving");
  const [running, from] = [await startInstance(t, { database }), await startInstance(t, { database })];
  const to = await startInstance(t, { dataDir: temporaryDirectory(t) });
  let [acknowledged, isMoved] = [0, false];
  const write = async (): Promise<void> => {
    for (let isLast = false; !isLast; acknowledged++) {
      isLast = isMoved;
      await running.content.write("page", { text: `${acknowledged + 1}` });
    }
  };
  const refused = assert.rejects(write(), /moved/);
  await until(() => acknowledged > 0);
  await from.documents.moveTo(to.documents);
  isMoved = true;
  await refused;
  assert.ok(Number(await to.content.text("page")) >= acknowledged);
  await assert.rejects(running.documents.delete("page"), /has been moved/);
  const socket = new WebSocket(`ws://${running.address}/documents/page`);
  assert.match(((await once(socket, "close"))[0] as CloseEvent).reason, /has been moved/);
});
