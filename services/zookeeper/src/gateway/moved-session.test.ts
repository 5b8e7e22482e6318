import assert from "node:assert/strict";
import { test } from "node:test";

import { create, TestClient } from "../state/requests.fixture.ts";
import { ConnectionClosed, RawClient, serve } from "./server.fixture.ts";

test("a write that follows a move of its session in the log ends its connection without a reply", async (t) => {
  const { port, store } = await serve(t);
  const client = await RawClient.connect(t, port);
  const { session, password } = client;
  new TestClient(store).serve({ type: "resume", session, password, timeoutMs: 9000, server: "n2" });
  const { op, record } = create("/a");
  await assert.rejects(client.request(op, record), ConnectionClosed);
  assert.equal(store.tree.find("/a"), undefined);
});
