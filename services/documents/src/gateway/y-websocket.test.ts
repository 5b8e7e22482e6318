/** Unmodified y-websocket clients. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { systemClock } from "@quorate/service";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { beforeRenewal, openWithYWebsocket, startDocuments } from "../service.fixture.ts";
import { CLOSE } from "../wire/channel.ts";

const limits = { timeout: 20_000 };

test("two y-websocket clients edit one text and see each other", limits, async (t) => {
  const { url } = await startDocuments(t);
  const ann = openWithYWebsocket(t, url, "notes/today");
  const bob = openWithYWebsocket(t, url, "notes/today");
  const other = openWithYWebsocket(t, url, "other");
  await until(() => ann.provider.synced && bob.provider.synced && other.provider.synced);
  ann.text.insert(0, "hello");
  await until(() => bob.text.toJSON() === "hello");
  bob.text.insert(5, " world");
  ann.text.insert(0, "> ");
  await until(() => ann.text.toJSON() === "> hello world");
  await until(() => bob.text.toJSON() === "> hello world");
  ann.provider.awareness.setLocalStateField("user", { name: "Ann" });
  const name = (): unknown => {
    const state = bob.provider.awareness.getStates().get(ann.doc.clientID);
    return (state?.["user"] as { name: string } | undefined)?.name;
  };
  await beforeRenewal(() => name() === "Ann");
  assert.equal(other.text.toJSON(), "");
  ann.provider.disconnect();
  await beforeRenewal(() => !bob.provider.awareness.getStates().has(ann.doc.clientID));
});

test("edits survive a restart, and a client is synced only after it has received them", limits, async (t) => {
  const dataDir = temporaryDirectory(t);
  const first = await startDocuments(t, {}, dataDir);
  const ann = openWithYWebsocket(t, first.url, "a");
  await until(() => ann.provider.synced);
  ann.text.insert(0, "kept");
  await until(() => first.documents.documents.get("a")?.edits === 1);
  await first.stop();
  const second = await startDocuments(t, {}, dataDir);
  const bob = openWithYWebsocket(t, second.url, "a");
  const atSync = await new Promise((resolve) => {
    bob.provider.once("sync", () => resolve(bob.text.toJSON()));
  });
  assert.equal(atSync, "kept");
});

test("a node that stays without a leader disconnects readers", limits, async (t) => {
  const ticks: (() => void)[] = [];
  t.mock.method(systemClock, "every", (_ms: number, tick: () => void) => {
    ticks.push(tick);
    return () => {};
  });
  const { url, group } = await startDocuments(t);
  const { provider } = openWithYWebsocket(t, url, "a");
  await until(() => provider.synced);
  const closed = new Promise((resolve) => {
    provider.on("connection-close", (event) => resolve(event?.code));
  });
  Object.defineProperty(group, "isCutOff", { value: true });
  for (const tick of [...ticks, ...ticks]) tick();
  assert.equal(await closed, CLOSE.tryLater);
});
