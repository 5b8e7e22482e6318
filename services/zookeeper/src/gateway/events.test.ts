import assert from "node:assert/strict";
import { test } from "node:test";

import { watchTree } from "../client/requests.ts";
import { create, setData } from "../state/requests.fixture.ts";
import { NOTIFICATION_XID } from "./opcodes.ts";
import { RawClient, serve } from "./server.fixture.ts";

test("a client that pauses during 24 MB of events gets all of them", async (t) => {
  const { port } = await serve(t);
  const [watcher, writer] = [await RawClient.connect(t, port), await RawClient.connect(t, port)];
  const path = `/${"x".repeat(500_000)}`;
  const [creation, watch, change] = [create(path), watchTree("/"), setData(path, "")];
  await writer.request(creation.op, creation.record);
  await watcher.request(watch.op, watch.record);
  watcher.pause();
  for (let i = 0; i < 48; i++) await writer.request(change.op, change.record);
  watcher.resume();
  for (let i = 0; i < 48; i++) assert.equal((await watcher.reply()).xid, NOTIFICATION_XID);
});
