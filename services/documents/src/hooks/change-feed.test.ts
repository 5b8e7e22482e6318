/** The order of the `change` hook's calls, and the waits for them, in virtual time. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { encode } from "@quorate/kernel";
import { systemClock } from "@quorate/service";
import { rethrow } from "@quorate/testkit/service";

import { commandCodec, type DocumentCommand } from "../state/commands.ts";
import { DocumentStore } from "../state/document-store.ts";
import { rowOf } from "../storage/rows.ts";
import { ChangeFeed, type ChangeFeedOptions } from "./change-feed.ts";
import { HookCalls } from "./hook-calls.ts";

/**
 * Returns a feed with a backlog of the documents "0" to "99". Its hook takes 100 ms, or hangs for the `hanging` ones.
 */
function start(t: TestContext, changeCalls = 2, hanging: readonly string[] = []) {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"] });
  const [documents, clock] = [new DocumentStore(), { ...systemClock, now: () => Date.now() }];
  const called: string[] = [];
  const written: DocumentCommand[] = [];
  const apply = (command: DocumentCommand) => documents.apply(encode(commandCodec, command), { timeMs: 1 });
  const change: ChangeFeedOptions["change"] = ({ document }, reply) => {
    called.push(document);
    if (!hanging.includes(document)) clock.after(100, () => reply(undefined));
  };
  const options = {
    documents,
    clock,
    change,
    changeMs: 10,
    changeCalls,
    hookMs: 1000,
    onError: rethrow,
    onHookFailure() {},
  };
  const feed = new ChangeFeed(options, new HookCalls(options), {
    unreachable: "",
    catchUp: (_name, reply) => reply(true),
    execute(command, reply) {
      written.push(command);
      reply({ type: "done", result: apply(command) });
    },
  });
  documents.onAwaited = (name) => feed.onAwaited(name);
  documents.onDelivered = (receipt) => feed.onDelivered(receipt);
  for (let at = 0; at < 100; at++)
    apply({ type: "edit", name: `${at}`, schema: 0, isFirst: true, update: rowOf({ text: "old" })! });
  const remove = (name: string) => apply({ type: "awaited", command: { type: "delete", name } });
  const pass = (ms: number): void => {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) t.mock.timers.tick(10);
  };
  return { documents, feed, called, written, remove, pass };
}

test("awaited changes overtake the backlog, but leave it half of the calls", (t) => {
  const { feed, called, remove, pass } = start(t);
  feed.lead(true);
  pass(50);
  ["97", "98", "99"].forEach(remove);
  pass(200);
  assert.deepEqual(called.toSorted(), ["0", "1", "2", "3", "97", "98"]);
});

test("awaited changes and hanging retries together still leave a call for the backlog", (t) => {
  const { feed, called, remove, pass } = start(t, 4, ["0", "1", "2", "3"]);
  feed.lead(true);
  pass(1300);
  for (let at = 40; at < 100; at++) remove(`${at}`);
  pass(1000);
  called.length = 0;
  pass(1000);
  const ordinary = called.map(Number).filter((at) => at > 3 && at < 40);
  assert.ok(ordinary.length >= 9, `the hook was called for ${called.join()}`);
});

test("an awaited change that a new leader fetches late overtakes the backlog", (t) => {
  const { documents, feed, called, remove, pass } = start(t);
  remove("99");
  const fetched = documents.whole("99")!;
  documents.forget("99");
  feed.lead(true);
  pass(50);
  documents.adopt(fetched);
  feed.onChange("99");
  pass(100);
  assert.equal(called[2], "99");
});

test("a follower reminds the leader for as long as its caller waits, and no longer", (t) => {
  const { feed, written, remove, pass } = start(t);
  const [reply, endMs] = [t.mock.fn(), 5500];
  remove("99");
  feed.whenDelivered("99", reply, () => Date.now() < endMs);
  pass(endMs);
  assert.deepEqual([written.length, reply.mock.callCount()], [5, 0]);
  pass(endMs);
  assert.deepEqual([written.length, reply.mock.callCount()], [5, 1]);
});

test("a wait ends with a failure if its node has lost track of the change", (t) => {
  const { documents, feed, remove, pass } = start(t);
  const reply = t.mock.fn();
  remove("99");
  feed.whenDelivered("99", reply, () => true);
  documents.forget("99");
  pass(1500);
  assert.match(String(reply.mock.calls[0]?.arguments[0]), /may have missed the confirmation/);
});
