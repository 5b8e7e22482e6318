import assert from "node:assert/strict";
import { test } from "node:test";

import { encode } from "@quorate/kernel";
import { systemClock } from "@quorate/service";

import { commandCodec } from "../state/commands.ts";
import { DocumentStore } from "../state/document-store.ts";
import { rowOf } from "../storage/rows.ts";
import { FollowedDocuments } from "./followed-documents.ts";

const [name, HOUR_MS] = ["page", 3_600_000];

function following(hasHook: boolean) {
  let [nowMs, position] = [0, 0];
  const documents = new DocumentStore();
  const followed = new FollowedDocuments({ documents, hasHook, clock: { ...systemClock, now: () => nowMs } });
  followed.add(name, { state: undefined, entries: [] });
  const edit = (text: string): void => {
    const command = encode(commandCodec, { type: "edit", name, schema: 0, isFirst: true, update: rowOf({ text })! });
    followed.apply({ name, command, position: ++position, timeMs: HOUR_MS });
  };
  const isKept = (isLeader: boolean, isOpen: boolean): boolean => {
    nowMs += HOUR_MS;
    followed.sweep(isLeader, () => isOpen);
    return documents.isLoaded(name);
  };
  return { documents, followed, edit, isKept };
}

test("a document is kept while it is open or the leader has work with it, and then takes no memory at all", () => {
  const { documents, followed, edit, isKept } = following(false);
  ["one", "two"].forEach(edit);
  assert.deepEqual([isKept(false, true), isKept(true, false)], [true, true]);
  followed.dueSnapshots(2 * HOUR_MS)[0]!.end(true);
  assert.equal(isKept(true, false), false);
  assert.deepEqual(
    [documents.memoryBytes, documents.storedBytes, documents.openBytes, documents.values.count],
    [0, 0, 0, 0],
  );
});

test("only the leader keeps a document for the change hook", () => {
  const { followed, edit, isKept } = following(true);
  edit("one");
  followed.dueSnapshots(2 * HOUR_MS)[0]!.end(true);
  assert.deepEqual([isKept(true, false), isKept(false, false)], [true, false]);
});

test("a document that is never quiet gets a snapshot once its entries are large", () => {
  const { followed, edit } = following(false);
  edit("short");
  assert.equal(followed.dueSnapshots(HOUR_MS).length, 0);
  edit("long".repeat(20_000));
  assert.equal(followed.dueSnapshots(HOUR_MS).length, 1);
});

test("an entry that comes while a snapshot is on its way needs another snapshot", () => {
  const { followed, edit } = following(false);
  edit("one");
  const [snapshot] = followed.dueSnapshots(2 * HOUR_MS);
  edit("two");
  snapshot!.end(true);
  assert.equal(followed.dueSnapshots(2 * HOUR_MS).length, 1);
});

test("a leader without a change hook marks its snapshots as undelivered, for a hook that is added later", () => {
  const { followed, edit } = following(false);
  edit("one");
  assert.equal(followed.dueSnapshots(2 * HOUR_MS)[0]!.isUndelivered, true);
});
