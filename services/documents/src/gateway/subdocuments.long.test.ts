import assert from "node:assert/strict";
import { test } from "node:test";

import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { until } from "@quorate/testkit/wait";
import { WebSocket } from "ws";

import { startDocuments } from "../service.fixture.ts";

test("2,000 documents on one connection are synced and edited", async (t) => {
  const { url, documents } = await startDocuments(t);
  const socket = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: WebSocket });
  t.after(() => socket.destroy());
  let isClosed = false;
  socket.on("close", () => (isClosed = true));
  const providers = Array.from({ length: 2000 }, (_, i) => {
    const provider = new HocuspocusProvider({ name: `part ${i}`, websocketProvider: socket });
    provider.attach();
    t.after(() => provider.destroy());
    provider.document.getText("text").insert(0, "x");
    return provider;
  });
  const isStored = ({ synced, hasUnsyncedChanges }: HocuspocusProvider) => synced && !hasUnsyncedChanges;
  await until("all are stored", () => isClosed || providers.every(isStored), 300_000);
  assert.deepEqual([documents.size, isClosed], [providers.length, false]);
});
