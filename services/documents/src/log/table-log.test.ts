/** Single situations of an instance on the simulator's table, in virtual time. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { encode } from "@quorate/kernel";
import { systemClock } from "@quorate/service";

import { MemoryTable } from "../simulation/table/memory-table.ts";
import { commandCodec, type DocumentCommand } from "../state/commands.ts";
import { DocumentStore } from "../state/document-store.ts";
import { rowOf } from "../storage/rows.ts";
import { TableLog } from "./table-log.ts";
import type { FetchRequest, SaveRequest, TableCall, TableRequest } from "./table.ts";

type Fault = (request: Partial<TableRequest & SaveRequest & FetchRequest>) => "hangs" | "fails" | false | undefined;

const LARGE = "large".repeat(100);
const namesOf = (prefix: string, length: number) => Array.from({ length }, (_, at) => `${prefix} ${at}`);

function editOf(name: string, text = "short"): DocumentCommand {
  return { type: "edit", name, schema: 0, isFirst: true, update: rowOf({ text })! };
}

/**
 * Starts an instance, which takes over after 6 s from a leader that has written these documents and was then killed.
 */
function start(t: TestContext, written: readonly string[] = [], text?: string) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const [table, documents, open] = [new MemoryTable(() => {}), new DocumentStore(), new Set<string>()];
  const commands = written.map((name) => ({ name, command: encode(commandCodec, editOf(name, text)) }));
  const write = { commands, unrevoked: [], revocations: [], messages: undefined, presence: "staying" } as const;
  table.exchange({ era: table.era, position: 0, instance: "killed", hasHook: true, epoch: 0, fetch: [], write }, 1);
  let nowMs = 1;
  const clock = { ...systemClock, now: () => nowMs, soon: (task: () => void) => systemClock.after(1, task) };
  const link: { calls: number; fault?: Fault } = { calls: 0 };
  const errors: unknown[] = [];
  function callOf<Request extends object, Answer>(execute: (request: Request) => Answer): TableCall<Request, Answer> {
    return (request, reply, fail) => {
      link.calls++;
      const fault = link.fault?.(request);
      if (fault !== "hangs") clock.soon(() => (fault === "fails" ? fail("lost", false) : reply(execute(request))));
    };
  }
  const log = new TableLog({
    documents,
    clock,
    limits: { unusedMs: 1000, quietMs: 1000, tailBytes: 1 << 20, memoryLimitBytes: 100 },
    instance: "own",
    hasHook: true,
    table: {
      exchange: callOf((request) => table.exchange(request, nowMs)),
      save: callOf((request) => void table.save(request)),
      fetch: callOf((request) => table.fetch(request)!),
    },
    isListening: () => true,
    onWarning() {},
    onError: (error) => errors.push(error),
  });
  log.start({ isOpen: (name) => open.has(name), onLead() {}, onFetched() {}, onFault() {} });
  t.after(() => assert.deepEqual(errors, []));
  const pass = (ms: number): void => {
    for (const endMs = nowMs + ms; nowMs < endMs; t.mock.timers.tick(10)) nowMs += 10;
  };
  /** Returns the type of a command's outcome after half a second. */
  const execute = (command: DocumentCommand): string => {
    let outcome = "waiting";
    log.execute(command, ({ type }) => (outcome = type));
    pass(500);
    return outcome;
  };
  const openAll = (names: readonly string[]): void => {
    for (const name of names) log.catchUp(name, () => open.add(name));
  };
  /** Writes a command as another instance. */
  const writeElsewhere = (name: string, given: DocumentCommand | Uint8Array): void => {
    const command = given instanceof Uint8Array ? given : encode(commandCodec, given);
    const request = {
      era: table.era,
      position: table.rows.position,
      instance: "other",
      hasHook: true,
      epoch: 0,
      fetch: [],
    };
    table.exchange({ ...request, write: { ...write, commands: [{ name, command }] } }, nowMs);
    log.onHint(Infinity);
    pass(500);
  };
  const uncompacted = () => table.rows.log.map(({ name }) => name);
  pass(100);
  return { table, documents, link, errors, pass, execute, openAll, uncompacted, writeElsewhere };
}

test("an instance gives up a document with a command of a later release, leaves its entries alone, and serves the others", (t) => {
  const { errors, pass, execute, openAll, uncompacted, writeElsewhere } = start(t, ["page", "other"]);
  openAll(["page"]);
  pass(100);
  writeElsewhere("page", Uint8Array.of(99));
  assert.match(String(errors.pop()), /page is damaged in the database, or was written by a later release/);
  assert.deepEqual([execute(editOf("page", "mine")), execute(editOf("other", "mine"))], ["refused", "done"]);
  pass(60_000);
  assert.deepEqual(uncompacted(), ["page", "page"]);
});

test("a write whose answer is lost has an unknown outcome", (t) => {
  const { link, execute } = start(t);
  link.fault = ({ write }) => write && "fails";
  assert.equal(execute(editOf("page")), "unknown");
});

test("an instance forgets a revocation that a failover has lost, as the new instances do", (t) => {
  const { table, documents, execute, pass } = start(t);
  execute({ type: "revoke", user: "ann" });
  assert.equal(documents.revocations.all().length, 1);
  table.failOver();
  pass(3000);
  assert.deepEqual(documents.revocations.all(), []);
});

for (const revocation of [
  { scope: "user", name: "ann" },
  { scope: "document", name: "page" },
] as const) {
  test(`an edit is not stored if its ${revocation.scope} was revoked before the instance has heard of that`, (t) => {
    const { table, execute, openAll, pass, uncompacted } = start(t);
    openAll(["page"]);
    pass(100);
    table.rows = { ...table.rows, revocations: [{ ...revocation, epoch: 1, timeMs: 1 }] };
    const edit = {
      name: "page",
      schema: 0,
      isFirst: true,
      update: rowOf({ text: "late" })!,
      author: { user: "ann", epoch: 0 },
    };
    assert.deepEqual([execute({ type: "edits", edits: [edit] }), uncompacted()], ["done", []]);
  });
}

test("an open document is followed although nobody edits it", (t) => {
  const { documents, openAll, pass } = start(t, ["page"]);
  openAll(["page"]);
  pass(5000);
  assert.ok(documents.isLoaded("page"));
});

test("a new leader works through the backlog although open documents fill its memory", (t) => {
  const open = namesOf("open", 20);
  const { documents, openAll, pass, uncompacted } = start(t, [...open, "closed"]);
  openAll(open);
  pass(20_000);
  assert.deepEqual([documents.changes.pending.has("closed"), uncompacted()], [true, []]);
});

test("the backlog is fetched only as fast as the hook takes it, and a few documents that it refuses do not stop it", (t) => {
  const { documents, execute, pass, uncompacted } = start(t, namesOf("page", 300));
  pass(20_000);
  assert.ok(documents.size <= 128);
  for (let round = 0; round < 6; round++) {
    const receipts = [...documents.changes.pending.values()].slice(5);
    execute({ type: "delivered", receipts });
    pass(10_000);
  }
  assert.deepEqual([documents.changes.pending.size, uncompacted()], [5, []]);
});

test("a large document that does not arrive delays no other, and causes no polling", (t) => {
  const { link, execute, pass } = start(t, ["large"], LARGE);
  link.fault = ({ name }) => name === "large" && "hangs";
  assert.deepEqual([execute(editOf("large")), execute(editOf("other"))], ["waiting", "done"]);
  link.calls = 0;
  pass(2000);
  assert.equal(link.calls, 1);
});

test("a document that cannot be read fails only its own calls, and the leader comes back to it", (t) => {
  const { link, execute, pass, uncompacted } = start(t, ["bad", "good"]);
  link.fault = ({ name, fetch }) => (name === "bad" || fetch?.includes("bad")) && "fails";
  pass(20_000);
  assert.deepEqual(uncompacted(), ["bad"]);
  assert.deepEqual([execute(editOf("bad")), execute(editOf("good"))], ["refused", "done"]);
  delete link.fault;
  pass(120_000);
  assert.deepEqual(uncompacted(), []);
});

test("snapshots that cannot be packed or saved do not keep the others from being saved", (t) => {
  const { documents, link, errors, pass, uncompacted } = start(t, ["a", "b", "c", "d", "e"]);
  const whole = documents.whole.bind(documents);
  documents.whole = (name) => (name === "b" ? assert.fail("cannot be packed") : whole(name));
  link.fault = ({ snapshots }) => snapshots?.some(({ name }) => name === "d") && "fails";
  pass(30_000);
  assert.deepEqual(uncompacted(), ["b", "d"]);
  assert.notDeepEqual(errors.splice(0), []);
});

for (const [size, text] of Object.entries({ small: "short", large: LARGE })) {
  test(`reminders make a new leader fetch a ${size} document while its backlog pauses`, (t) => {
    const { documents, pass, writeElsewhere } = start(t, [...namesOf("page", 300), "wanted"], text);
    pass(20_000);
    assert.ok(!documents.isLoaded("wanted"));
    for (let round = 0; round < 2; round++)
      writeElsewhere("wanted", { type: "delivered", receipts: [{ name: "wanted", version: 0 }] });
    assert.ok(documents.changes.pending.has("wanted"));
  });
}
