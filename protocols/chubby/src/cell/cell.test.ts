import assert from "node:assert/strict";
import { test } from "node:test";

import { encode, Random } from "@quorate/kernel";

import { Cell, FILE_BYTES } from "./cell.ts";
import { type CellOp, commandCodec, type OpenOp } from "./commands.ts";
import { ModelCell } from "./model.fixture.ts";
import type { CellResult } from "./results.ts";
import { sequencerText } from "./sequencer.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 40);

/** A test wrapper around a Chubby cell. It acts as the master, and opens all files with the same default options. */
class TestCell {
  cell = new Cell();
  private epoch = 0;
  private sequence = 0;

  constructor(...sessions: readonly string[]) {
    this.lead();
    for (const session of sessions) this.do({ type: "begin", session });
  }

  lead(): void {
    const result = this.do({ type: "lead" });
    if (result.type === "leading") this.epoch = result.epoch;
  }

  do(op: CellOp, epoch: number = this.epoch): CellResult {
    return this.cell.apply(encode(commandCodec, { epoch, op }));
  }

  open(session: string, handle: number, path: string, more: Partial<OpenOp> = {}): CellResult {
    return this.do({
      type: "open",
      session,
      handle,
      path,
      rights: ["read", "write", "change"],
      interests: ["contents", "children", "locks", "conflicts"],
      lockDelayMs: 0,
      create: "may",
      isDirectory: false,
      isEphemeral: false,
      contents: new Uint8Array(0),
      acl: undefined,
      principals: [],
      ...more,
    });
  }

  on(session: string, handle: number): { session: string; handle: number; sequence: number } {
    return { session, handle, sequence: ++this.sequence };
  }

  acquire(session: string, handle: number, isPatient: boolean = true): CellResult {
    const mode = "exclusive";
    return this.do({ type: "acquire", ...this.on(session, handle), mode, isPatient });
  }

  set(session: string, handle: number, text: string, generation?: number): CellResult {
    const contents = new TextEncoder().encode(text);
    return this.do({ type: "set", ...this.on(session, handle), contents, generation });
  }

  code(result: CellResult): string {
    return result.type === "refused" ? result.code : result.type;
  }
}

test("a cell gives the same results as a simple reference model", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Random(seed);
    const cell = new TestCell();
    const model = new ModelCell();
    for (let i = 0; i < 400; i++) {
      const op = model.draw(random, i);
      const expected = model.apply(op);
      const result = cell.do(op);
      assert.equal(cell.code(result), expected, `seed ${seed}, command ${i}: ${op.type}`);
      assert.deepEqual(state(cell.cell), model.state(), `seed ${seed}, command ${i}: ${op.type}`);
      if (!random.chance(1, 40)) continue;
      const copy = restored(cell.cell);
      assert.equal(copy.digest(), cell.cell.digest());
      cell.cell = copy;
    }
  }
});

/** Extracts the state that the model predicts: files with their contents, and locks with their holders and queues. */
function state({ files, handles }: Cell): object {
  return files
    .all()
    .filter(({ path }) => path !== "/")
    .map(({ path, contents, lockDelayMs }) => {
      const waiting = handles.at(path).filter(({ lock }) => lock === "waiting");
      return {
        path,
        text: new TextDecoder().decode(contents),
        isDelayed: lockDelayMs > 0,
        holders: handles.holdersOf(path).map(nameOf).toSorted(),
        waiting: waiting.toSorted((a, b) => a.since - b.since).map(nameOf),
      };
    })
    .toSorted((a, b) => (a.path < b.path ? -1 : 1));
}

function nameOf({ session, number }: { session: string; number: number }): string {
  return `${session}${number}`;
}

function restored(cell: Cell): Cell {
  const source = cell.snapshot();
  const copy = new Cell();
  const sink = copy.receive();
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece);
  sink.finish?.();
  copy.install(sink);
  return copy;
}

test("commands of an earlier master have no effect", () => {
  const cell = new TestCell("a");
  cell.open("a", 1, "/x");
  cell.lead();
  const late = { session: "a", handle: 1, sequence: 1 };
  const contents = new Uint8Array(1);
  const op = { type: "set", ...late, contents, generation: undefined } as const;
  assert.equal(cell.code(cell.do(op, 1)), "staleEpoch");
  assert.equal(cell.code(cell.do(op)), "written");
});

test("a delayed copy of a repeated open neither opens its closed handle nor creates its file again", () => {
  const cell = new TestCell("a", "b");
  assert.equal(cell.code(cell.open("a", 1, "/x", { retries: 1 })), "opened");
  const deletion = { type: "delete", ...cell.on("a", 1) } as const;
  cell.do(deletion);
  cell.do({ type: "close", session: "a", handle: 1 });
  cell.cell = restored(cell.cell);
  assert.equal(cell.code(cell.open("a", 1, "/x")), "staleRequest");
  assert.equal(cell.cell.files.get("/x"), undefined);
  assert.equal(cell.code(cell.open("b", 1, "/x")), "opened");
  assert.equal(cell.code(cell.do(deletion)), "invalidHandle");
  assert.equal(cell.code(cell.open("a", 2, "/x", { retries: 1 })), "opened");
});

test("a repeated change is executed once, and has the same answer", () => {
  const cell = new TestCell("a");
  cell.open("a", 1, "/x");
  const on = cell.on("a", 1);
  const contents = new Uint8Array(1);
  const op = { type: "set", ...on, contents, generation: cell.cell.revision } as const;
  assert.deepEqual(cell.do(op), cell.do(op));
  assert.equal(cell.code(cell.do({ type: "release", ...on, sequence: 0 })), "badRequest");
});

test("a sequencer is valid as long as its lock is held", () => {
  const cell = new TestCell("a", "b");
  cell.open("a", 1, "/x");
  cell.open("b", 1, "/x");
  const held = cell.acquire("a", 1);
  const generation = held.type === "held" ? held.generation : 0;
  const sequencer = sequencerText({ mode: "exclusive", generation, path: "/x" });
  cell.open("b", 2, "/y");
  assert.equal(cell.do({ type: "setSequencer", ...cell.on("b", 2), sequencer }).type, "done");
  assert.equal(cell.set("b", 2, "with the lock").type, "written");
  cell.do({ type: "release", ...cell.on("a", 1) });
  assert.equal(cell.code(cell.set("b", 2, "without")), "staleSequencer");
  // The next holder has a higher generation.
  const next = cell.acquire("b", 1);
  assert.ok(next.type === "held" && next.generation > generation);
  assert.equal(cell.code(cell.set("b", 2, "with another lock")), "staleSequencer");
});

test("the lock-delay applies when a holder's session expires, also to an ephemeral file", () => {
  const cell = new TestCell("a", "b");
  cell.open("a", 1, "/x", { lockDelayMs: 500, isEphemeral: true });
  cell.acquire("a", 1);
  const generation = cell.cell.revision;
  cell.do({ type: "end", sessions: ["a"], isAbnormal: true });
  cell.open("b", 1, "/x");
  assert.equal(cell.code(cell.acquire("b", 1, false)), "busy");
  assert.equal(cell.acquire("b", 1).type, "waiting");
  cell.do({ type: "elapse", path: "/x", generation });
  assert.equal(cell.cell.handles.get("b", 1)?.lock, "held");
  cell.do({ type: "end", sessions: ["b"], isAbnormal: true });
  assert.equal(cell.cell.files.get("/x"), undefined);
});

test("a handle stays invalid after its file is deleted, even if the file is created again", () => {
  const cell = new TestCell("a", "b");
  cell.open("a", 1, "/x");
  cell.open("b", 1, "/x");
  assert.equal(cell.do({ type: "delete", ...cell.on("b", 1) }).type, "done");
  assert.equal(cell.open("b", 2, "/x").type, "opened");
  assert.equal(cell.code(cell.set("a", 1, "late")), "invalidHandle");
});

test("a file is not deleted while its lock is held or delayed", () => {
  const cell = new TestCell("a", "b");
  cell.open("a", 1, "/x", { lockDelayMs: 500 });
  cell.open("b", 1, "/x");
  cell.acquire("a", 1);
  const generation = cell.cell.revision;
  const remove = (): string => cell.code(cell.do({ type: "delete", ...cell.on("b", 1) }));
  assert.equal(remove(), "busy");
  cell.do({ type: "end", sessions: ["a"], isAbnormal: true });
  assert.equal(remove(), "busy");
  cell.do({ type: "elapse", path: "/x", generation });
  assert.equal(remove(), "done");
});

test("an ephemeral directory vanishes with its last file", () => {
  const cell = new TestCell("a");
  cell.open("a", 1, "/d", { isDirectory: true, isEphemeral: true });
  cell.open("a", 2, "/d/x");
  cell.do({ type: "close", session: "a", handle: 1 });
  assert.ok(cell.cell.files.get("/d"));
  cell.do({ type: "delete", ...cell.on("a", 2) });
  assert.equal(cell.cell.files.get("/d"), undefined);
});

test("ACL files give the rights to read, write and change access", () => {
  const cell = new TestCell("a");
  const contents = new TextEncoder().encode("ann\nbob\n");
  cell.open("a", 1, "/acl/team", { contents });
  const acl = { read: "", write: "team", change: "admins" };
  cell.open("a", 2, "/shared", { isDirectory: true, acl });
  const as = (handle: number, principals: readonly string[], more: Partial<OpenOp> = {}): string => {
    return cell.code(cell.open("a", handle, "/shared/x", { rights: ["write"], principals, ...more }));
  };
  assert.equal(as(3, ["eve"]), "permission");
  // The file inherits the ACLs of its directory.
  assert.equal(as(3, ["ann"]), "opened");
  assert.equal(as(4, ["eve"]), "permission");
  assert.equal(as(4, ["eve"], { rights: ["read"] }), "opened");
  assert.equal(as(5, ["ann"], { rights: ["change"] }), "permission");
  assert.equal(as(5, ["operator"], { rights: ["change"] }), "opened");
  assert.deepEqual(cell.cell.files.get("/shared/x")?.acl, acl);
});

test("files have a maximum size, and directories no contents", () => {
  const cell = new TestCell("a");
  const contents = new Uint8Array(FILE_BYTES + 1);
  assert.equal(cell.code(cell.open("a", 1, "/x", { contents })), "quota");
  cell.open("a", 1, "/x");
  const set = { type: "set", ...cell.on("a", 1), contents, generation: undefined } as const;
  assert.equal(cell.code(cell.do(set)), "quota");
  cell.open("a", 2, "/d", { isDirectory: true });
  assert.equal(cell.code(cell.set("a", 2, "text")), "badRequest");
  assert.equal(cell.code(cell.open("a", 3, "/x/y")), "badRequest");
  assert.equal(cell.code(cell.open("a", 3, "/d/../x")), "badRequest");
});

test("events are recorded for subscribed handles, but only once a master collects them", () => {
  const cell = new TestCell("a", "b");
  const { events } = cell.cell;
  cell.open("a", 1, "/d", { isDirectory: true });
  assert.deepEqual(events.take(), []);
  const names = (): readonly string[] => {
    return events.take().map((each) => (each.type === "event" ? each.event.event : each.type));
  };
  cell.open("b", 1, "/d/x");
  cell.open("a", 2, "/d/x");
  cell.set("b", 1, "text");
  assert.deepEqual(names(), ["childAdded", "contents", "contents", "childChanged"]);
  cell.acquire("b", 1);
  cell.acquire("a", 2);
  assert.deepEqual(names(), ["lockAcquired", "lockAcquired", "lockConflict"]);
  cell.do({ type: "break", path: "/d/x" });
  assert.deepEqual(names(), ["lockLost", "lockAcquired", "lockAcquired", "settled"]);
  cell.do({ type: "release", ...cell.on("a", 2) });
  cell.do({ type: "delete", ...cell.on("b", 1) });
  assert.deepEqual(names(), ["handleInvalid", "handleInvalid", "childRemoved"]);
  cell.open("a", 3, "/");
  cell.open("b", 2, "/y");
  assert.deepEqual(names(), ["childAdded"]);
});

test("a fence raises the generations and the epoch, and ends all sessions as if their clients were lost", () => {
  const tested = new TestCell("a");
  const acquire = (session: string, handle: number): CellResult =>
    tested.do({ type: "acquire", session, handle, sequence: 1, mode: "exclusive", isPatient: false });
  tested.open("a", 1, "/delayed", { lockDelayMs: 5000 });
  acquire("a", 1);
  tested.cell.apply(tested.cell.fenceCommand(7000));
  tested.lead();
  const { epoch, sessions, files } = tested.cell;
  assert.deepEqual([epoch, sessions.size, files.get("/delayed")?.lockDelayMs], [7001, 0, 5000]);
  tested.do({ type: "begin", session: "b" });
  tested.open("b", 1, "/free");
  assert.deepEqual(acquire("b", 1), { type: "held", generation: 7004 });
});
