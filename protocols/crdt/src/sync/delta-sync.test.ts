/** Single steps of the anti-entropy process, without a network. */

import assert from "node:assert/strict";
import { test } from "node:test";

import fc from "fast-check";

import { VersionVector } from "@quorate/clocks";
import {
  type Context,
  copy,
  decode,
  encode,
  fingerprint,
  MalformedInput,
  type NodeId,
  type RequestId,
} from "@quorate/kernel";

import { lww, mapOf } from "../index.ts";
import { type HandleOf } from "../types/type.ts";
import { DeltaSync, type Editor, SYNC_DEFAULTS } from "./delta-sync.ts";
import {
  type SyncMessage,
  syncMessageCodec,
  type SyncNote,
  type SyncRecord,
  syncRecordCodec,
  type SyncResponse,
  type SyncVocabulary,
} from "./messages.ts";

const type = mapOf(lww.string);
type Entries = HandleOf<typeof type>;
type Value = { readonly [key: string]: string | undefined };
type Command = readonly [key: string, value: string];
type TestVocabulary = SyncVocabulary<Command, Value>;

const editor: Editor<Entries, Command> = Object.freeze({
  apply: (entries: Entries, [key, value]: Command) => entries.at(key).set(value),
});

/** A context that records all effects. Its disk is durable at once. */
class RecordingContext implements Context<TestVocabulary> {
  readonly self: NodeId;
  now = 0;
  nonce = 1;
  readonly sent: { readonly to: NodeId; readonly message: SyncMessage }[] = [];
  readonly records: SyncRecord[] = [];
  readonly notes: SyncNote[] = [];
  readonly replies: SyncResponse<Value>[] = [];
  /** For each sent message, how many records had been written before it was sent. */
  readonly writtenAt: number[] = [];

  constructor(self: NodeId) {
    this.self = self;
  }

  send(to: NodeId, message: SyncMessage): void {
    this.sent.push({ to, message });
    this.writtenAt.push(this.records.length);
  }

  sendEagerly(): void {
    assert.fail("nothing is said before it is on the disk");
  }

  persist(record: SyncRecord): number {
    return this.records.push(record);
  }

  checkpoint(records: Iterable<SyncRecord>): void {
    this.records.splice(0, this.records.length, ...records);
  }

  setTimer(): void {}
  cancelTimer(): void {}

  reply(_: RequestId, response: SyncResponse<Value>): void {
    this.replies.push(response);
  }

  replyEagerly(): void {
    assert.fail("nothing is answered before it is on the disk");
  }

  output(): void {}
  outputEagerly(): void {}

  note(note: SyncNote): void {
    this.notes.push(note);
  }

  choose(count: number): number {
    return this.nonce++ % count;
  }
}

type Node = DeltaSync<Value, Entries, Command>;

function start(context: RecordingContext, records: readonly SyncRecord[] = [], place: string = ""): Node {
  const nodes = ["a", "b"];
  const node = new DeltaSync(type, editor, context.self, nodes, { ...SYNC_DEFAULTS, place });
  for (const record of records) node.recover(record);
  context.records.push(...records);
  node.onStart(context);
  return node;
}

/** Delivers the messages since the last call. */
function carry(from: RecordingContext, to: RecordingContext, node: Node): void {
  for (const { message } of from.sent.splice(0)) node.onMessage(to, from.self, message);
  node.onIdle(to);
}

function edit(node: Node, context: RecordingContext, key: string, value: string): void {
  node.onRequest(context, 1, { type: "edit", command: [key, value], wallMs: 1_000 });
  node.onIdle(context);
}

/** Two nodes that have exchanged their versions. */
function pair(): { a: Node; b: Node; contextA: RecordingContext; contextB: RecordingContext } {
  const [contextA, contextB] = [new RecordingContext("a"), new RecordingContext("b")];
  const [a, b] = [start(contextA), start(contextB)];
  for (let i = 0; i < 3; i++) {
    carry(contextA, contextB, b);
    carry(contextB, contextA, a);
  }
  return { a, b, contextA, contextB };
}

function meet({ a, b, contextA, contextB }: ReturnType<typeof pair>): void {
  for (let i = 0; i < 8; i++) {
    [contextA.now, contextB.now] = [contextA.now + 1_000, contextB.now + 1_000];
    a.onTimer(contextA);
    b.onTimer(contextB);
    carry(contextA, contextB, b);
    carry(contextB, contextA, a);
  }
}

test("a restored backup that receives its own later edits continues with a new actor", () => {
  const simulation = pair();
  edit(simulation.a, simulation.contextA, "x", "1");
  meet(simulation);
  const backup = [...simulation.contextA.records];
  edit(simulation.a, simulation.contextA, "y", "2");
  meet(simulation);
  const contextA = new RecordingContext("a");
  contextA.nonce = 77;
  const restored = { ...simulation, a: start(contextA, backup), contextA };
  meet(restored);
  assert.ok(contextA.notes.some(({ type }) => type === "renewed"));
  edit(restored.a, contextA, "z", "3");
  meet(restored);
  assert.deepEqual(restored.b.value, { x: "1", y: "2", z: "3" });
  assert.deepEqual(restored.a.value, restored.b.value);
});

test("a backup restored at another place uses a new actor before its first edit", () => {
  const simulation = pair();
  edit(simulation.a, simulation.contextA, "x", "1");
  const backup = [...simulation.contextA.records];
  edit(simulation.a, simulation.contextA, "y", "2");
  meet(simulation);
  const contextA = new RecordingContext("a");
  const restored = { ...simulation, a: start(contextA, backup, "elsewhere"), contextA };
  edit(restored.a, contextA, "z", "3");
  meet(restored);
  assert.deepEqual(restored.b.value, { x: "1", y: "2", z: "3" });
  assert.deepEqual(restored.a.value, restored.b.value);
});

test("an edit is on the disk before any message about it is sent", () => {
  const simulation = pair();
  const { a, contextA } = simulation;
  const ask: SyncMessage = { type: "digest", version: VersionVector.empty, answer: false };
  contextA.sent.length = contextA.writtenAt.length = 0;
  const before = contextA.records.length;
  a.onRequest(contextA, 1, { type: "edit", command: ["x", "1"], wallMs: 0 });
  a.onMessage(contextA, "b", ask);
  assert.ok(contextA.sent.length > 0);
  assert.ok(contextA.writtenAt.every((count) => count > before));
});

test("an invalid state is rejected and noted, and does not stop the process", () => {
  const { a, contextA } = pair();
  a.onMessage(contextA, "b", { type: "state", bytes: Uint8Array.of(1, 2, 3) });
  assert.deepEqual(contextA.notes.at(-1), { type: "refused", from: "b", code: "malformed" });
});

test("an invalid state does not let a node without one accept edits (crdt-Y5)", () => {
  const contextA = new RecordingContext("a");
  const a = start(contextA);
  a.onMessage(contextA, "b", { type: "state", bytes: Uint8Array.of(1, 2, 3) });
  edit(a, contextA, "x", "1");
  assert.deepEqual(contextA.replies, [{ type: "joining" }]);
});

test("a node that lacks several changes receives them in one message (crdt-Y7)", () => {
  const { a, b, contextA, contextB } = pair();
  for (const value of ["1", "2", "3"]) edit(a, contextA, "x", value);
  // Drop the messages, as if the network had lost them.
  contextA.sent.length = 0;
  const { version } = b;
  a.onMessage(contextA, "b", { type: "digest", version, answer: true });
  assert.equal(contextA.sent.length, 1);
  carry(contextA, contextB, b);
  assert.deepEqual(b.value, { x: "3" });
});

test("a write far ahead of the wall clock is rejected once the wall clock is known", () => {
  const simulation = pair();
  edit(simulation.a, simulation.contextA, "x", "1");
  const command: Command = ["x", "poison"];
  simulation.b.onRequest(simulation.contextB, 1, { type: "edit", command, wallMs: 10_000_000 });
  simulation.b.onIdle(simulation.contextB);
  carry(simulation.contextB, simulation.contextA, simulation.a);
  assert.ok(simulation.contextA.notes.some((note) => note.type === "refused" && note.code === "ahead"));
  assert.deepEqual(simulation.a.value, { x: "1" });
});

test("the state is plain data: a copy runs independently (K2)", () => {
  const { a, contextA } = pair();
  edit(a, contextA, "x", "1");
  const twin = copy(a);
  assert.equal(fingerprint(twin), fingerprint(a));
  edit(twin, contextA, "x", "2");
  assert.deepEqual(a.value, { x: "1" });
  assert.deepEqual(twin.value, { x: "2" });
});

const vector = fc
  .array(fc.tuple(fc.constantFrom("a", "b", "c~1~2"), fc.integer({ min: 1, max: 9 })))
  .map((entries) => VersionVector.of(entries));
const bytes = fc.uint8Array({ maxLength: 10 });

test("messages and records can be encoded and decoded", () => {
  const messages: fc.Arbitrary<SyncMessage> = fc.oneof(
    fc.record({ type: fc.constant("changes" as const), after: vector, deltas: fc.array(bytes) }),
    fc.record({ type: fc.constant("state" as const), bytes }),
    fc.record({ type: fc.constant("digest" as const), version: vector, answer: fc.boolean() }),
  );
  fc.assert(
    fc.property(messages, (message) => {
      const written = encode(syncMessageCodec, message);
      assert.deepEqual(encode(syncMessageCodec, decode(syncMessageCodec, written)), written);
    }),
  );
  const incarnation = { type: "incarnation", epoch: 1, nonce: 2, place: "p" } as const;
  const record: SyncRecord = { type: "actor", incarnation };
  assert.deepEqual(decode(syncRecordCodec, encode(syncRecordCodec, record)), record);
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 20 }), (input) => {
      try {
        decode(syncMessageCodec, input);
      } catch (error) {
        assert.ok(error instanceof MalformedInput);
      }
    }),
  );
});
