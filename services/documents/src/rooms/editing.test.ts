import assert from "node:assert/strict";
import { test } from "node:test";

import { Quota, systemClock } from "@quorate/service";
import { until } from "@quorate/testkit/wait";

import type { DocumentLog } from "../log/log.ts";
import { openWithYWebsocket, startDocuments } from "../service.fixture.ts";
import { DocumentStore, TOO_LARGE } from "../state/document-store.ts";
import { rowOf } from "../storage/rows.ts";
import { Editing } from "./editing.ts";

test("edits that follow each other closely share entries of the log", { timeout: 20_000 }, async (t) => {
  const { url, documents, group } = await startDocuments(t);
  const ann = openWithYWebsocket(t, url, "a");
  await until(() => ann.provider.synced);
  const before = group.status().lastIndex;
  const EDITS = 200;
  for (let i = 0; i < EDITS; i++) {
    ann.text.insert(0, "x");
    // Yield, so that each edit arrives in a separate turn of the event loop.
    await new Promise(setImmediate);
  }
  await until(() => documents.documents.get("a")?.edits === EDITS);
  assert.ok(group.status().lastIndex - before < EDITS / 2);
});

test("an edit waits for no timer, unless earlier ones are being stored", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const [replies, turn] = [[] as Parameters<DocumentLog["execute"]>[1][], [] as (() => void)[]];
  const clock = { ...systemClock, now: () => 0, soon: (task: () => void) => (turn.push(task), () => {}) };
  const execute: DocumentLog["execute"] = (_command, reply) => void replies.push(reply);
  const quota = new Quota({ memoryBytes: 0 }, {}, { quotaBytes: Infinity });
  const editing = new Editing(new DocumentStore(), { quota, pauseMs: 0, execute } as DocumentLog, clock, () => {});
  /** Runs a step and the rest of its turn, and returns how many commands the log has got so far. */
  const commandsAfter = (step: () => void): number => {
    step();
    for (const task of turn.splice(0)) task();
    return replies.length;
  };
  const edit = () => editing.store({ name: "a", schema: 0, isFirst: false, update: rowOf({ text: "x" })! }, () => {});
  const finish = () => replies.at(-1)!({ type: "done", result: { type: "edits", results: [] } });
  const wait = () => t.mock.timers.tick(20);
  assert.deepEqual([edit, finish, edit, edit, edit, finish, edit, wait].map(commandsAfter), [1, 1, 2, 2, 2, 3, 3, 4]);
});

test("concurrent edits exceed the quota by at most one of them", { timeout: 60_000 }, async (t) => {
  const [documentsBytes, EDIT_BYTES] = [1 << 20, 100_000];
  const { url, documents } = await startDocuments(t, { documentsBytes });
  // Raise the limit, because each provider adds a listener for the process's exit.
  process.setMaxListeners(100);
  const editors = Array.from({ length: 64 }, (_, i) => openWithYWebsocket(t, url, `d${i}`));
  await until(() => editors.every(({ provider }) => provider.synced));
  const refused = new Set<unknown>();
  for (const { provider, text } of editors) {
    provider.once("connection-close", () => refused.add(provider));
    text.insert(0, "x".repeat(EDIT_BYTES));
  }
  await until(() => documents.size + refused.size >= editors.length);
  assert.equal(documents.size, Math.ceil(documentsBytes / EDIT_BYTES));
});

test("an edit that was not stored takes no room", { timeout: 20_000 }, async (t) => {
  const { url, documents } = await startDocuments(t, { documentsBytes: 1000 });
  const ann = openWithYWebsocket(t, url, "a", { schema: "2" });
  const bob = openWithYWebsocket(t, url, "a", { schema: "1" });
  await until(() => ann.provider.synced && bob.provider.synced);
  ann.text.insert(0, "x");
  await until(() => bob.text.length === 1);
  bob.text.insert(0, "y".repeat(2000));
  await until(() => !bob.provider.wsconnected);
  bob.provider.destroy();
  ann.text.insert(0, "x");
  await until(() => documents.documents.get("a")!.edits === 2);
});

test("an edit that is longer than the memory for open documents is refused, however high the quota is", () => {
  const log = { quota: new Quota({ memoryBytes: 0 }, {}, { quotaBytes: Infinity }) } as DocumentLog;
  const editing = new Editing(new DocumentStore(20 << 20), log, systemClock, () => {});
  assert.equal(editing.quotaFault(20 << 20), undefined);
  assert.deepEqual(editing.quotaFault((20 << 20) + 1), { type: "invalid", reason: TOO_LARGE });
});
