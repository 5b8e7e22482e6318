import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";

import { BlobMap } from "../values/blob-map.ts";
import { type ValueFile, ValueLost, type ValueRef } from "../values/value-disk.ts";
import type { PartContext, ReplicaNote, ValuePart, ValueRequest } from "./messages.ts";
import { ValueRepair } from "./value-repair.ts";

const KEY = 7;
const VALUE = Uint8Array.of(KEY, 1, 2, 3);
/** The reference of the first value that a member stores. */
const REF = 1;

/** A member that has stored some values. The test carries its messages. */
class Member {
  readonly machine = new BlobMap();
  readonly repair = new ValueRepair();
  readonly execution = {
    machine: this.machine,
    applied: 1,
    stop: undefined as unknown,
    isUnfinished: false,
    awaited: undefined as ValueRef | undefined,
  };
  readonly notes: ReplicaNote[] = [];
  readonly sent: (readonly [NodeId, unknown])[] = [];
  private readonly disk = new Map<ValueRef, Uint8Array>();
  // The repair uses only these parts of a context.
  private readonly ctx = {
    self: "a",
    sendEagerly: (to: NodeId, message: unknown) => this.sent.push([to, message]),
    note: (note: ReplicaNote) => this.notes.push(note),
  } as unknown as PartContext;

  constructor(values: readonly Uint8Array[] = [VALUE]) {
    const write = (ref: ValueRef, bytes: Uint8Array): void => void this.disk.set(ref, bytes.slice());
    const read = (ref: ValueRef): Uint8Array => {
      if (!this.disk.has(ref)) throw new ValueLost(`value ${ref} is damaged`);
      return this.disk.get(ref)!;
    };
    this.machine.values.file = { write, replace: write, read } as unknown as ValueFile;
    for (const value of values) this.machine.apply(value);
  }

  private get parts(): Parameters<ValueRepair["onPart"]>[1] {
    return this.execution as Parameters<ValueRepair["onPart"]>[1];
  }

  get status(): string {
    return this.machine.values.lost.all.get(REF)?.status ?? "intact";
  }

  /** Damages all values, and lets the repair begin. */
  lose(): this {
    const refs = [...this.disk.keys()];
    this.disk.clear();
    for (const ref of refs) this.machine.values.tryRead(ref);
    this.idle();
    return this;
  }

  idle(wanted: readonly ValueRef[] = []): void {
    this.repair.onIdle(this.ctx, this.parts, () => ["b", "c"], wanted);
  }

  tick(times: number): void {
    for (let i = 0; i < times; i++) this.repair.repeat(this.ctx);
  }

  /** Takes the one request that this member has sent, which must be for the member `to`. */
  requestTo(to: NodeId): ValueRequest {
    const sent = this.sent.splice(0);
    assert.deepEqual(
      sent.map(([recipient]) => recipient),
      [to],
    );
    return sent[0]![1] as ValueRequest;
  }

  answer(request: ValueRequest): ValuePart {
    this.repair.onRequest(this.ctx, this.parts, "a", request);
    return this.sent.pop()![1] as ValuePart;
  }

  receive(from: NodeId, part: ValuePart): void {
    this.repair.onPart(this.ctx, this.parts, from, part);
  }
}

test("a copy with a wrong checksum is not used, and the next member is asked", () => {
  const a = new Member().lose();
  const answer = new Member().answer(a.requestTo("b"));
  a.receive("b", { ...answer, part: { ...answer.part!, data: Uint8Array.of(KEY, 1, 2, 4) } });
  assert.equal(a.status, "fetching");
  a.receive("c", new Member().answer(a.requestTo("c")));
  assert.deepEqual(a.machine.get(KEY), VALUE);
  assert.deepEqual([a.repair.found, a.repair.repaired], [1, 1]);
  assert.deepEqual(a.notes.at(-1), { type: "valueRepaired", value: "key 7", from: "c", bytes: 4 });
});

test("a large value arrives in parts, and a repeated part is ignored", () => {
  const large = new Uint8Array((1 << 20) + 3).fill(KEY);
  const [a, b] = [new Member([large]).lose(), new Member([large])];
  const first = b.answer(a.requestTo("b"));
  a.receive("b", first);
  a.receive("b", first);
  a.receive("b", b.answer(a.requestTo("b")));
  assert.ok(Buffer.from(large).equals(a.machine.get(KEY)!));
});

test("an answer is ignored if it is from a member that was not asked, for another value, or for a discarded state", () => {
  const a = new Member().lose();
  const answer = new Member().answer(a.requestTo("b"));
  a.receive("c", answer);
  a.receive("b", { ...answer, id: "another" });
  a.execution.stop = "discarded";
  a.receive("b", answer);
  assert.deepEqual([a.status, a.sent], ["fetching", []]);
});

test("a silent member is skipped, and a value that nobody has is asked for again later", () => {
  const a = new Member().lose();
  a.requestTo("b");
  a.tick(2);
  assert.deepEqual(a.sent, []);
  a.tick(1);
  a.receive("c", new Member([]).answer(a.requestTo("c")));
  assert.equal(a.status, "unavailable");
  for (let ticks = 0; a.sent.length === 0; ticks++) {
    assert.ok(ticks < 6, "the value is asked for again");
    a.tick(1);
    a.idle();
  }
  a.receive("b", new Member([]).answer(a.requestTo("b")));
  a.receive("c", new Member([]).answer(a.requestTo("c")));
  assert.deepEqual(
    a.notes.map(({ type }) => type),
    ["valueDamaged", "valueUnavailable"],
    "a second attempt is not reported again",
  );
});

test("a member offers its copy unless it has discarded its state as wrong", () => {
  const request = new Member().lose().requestTo("b");
  const b = new Member();
  b.execution.isUnfinished = true;
  assert.equal(b.answer(request).applied, 0, "an unfinished command does not count as applied");
  b.execution.stop = "differs";
  assert.equal(b.answer(request).part, undefined);
  b.machine.values.damage = "another value is damaged";
  assert.deepEqual(b.answer(request).part?.data, VALUE);
  assert.equal(new Member().lose().answer(request).part, undefined, "its own copy is damaged");
});

test("a member gives up its state only if another one has applied the command that waits for the lost value", () => {
  for (const applied of [0, 1]) {
    const [a, other] = [new Member().lose(), new Member([])];
    a.execution.awaited = REF;
    other.execution.applied = applied;
    a.receive("b", other.answer(a.requestTo("b")));
    a.idle();
    assert.equal(a.machine.values.damage, "", "c may still have a copy");
    a.receive("c", other.answer(a.requestTo("c")));
    a.idle();
    assert.equal(a.machine.values.damage, applied === 1 ? "key 7 is damaged" : "");
  }
});

test("only 32 values are fetched at a time, but one that a command wants does not wait", () => {
  const a = new Member(Array.from({ length: 40 }, (_, key) => Uint8Array.of(key))).lose();
  assert.equal(a.sent.splice(0).length, 32);
  a.idle([40]);
  assert.equal(a.requestTo("b").ref, 40);
});

test("a value that is still in the member's own cache is repaired without asking anybody", () => {
  const a = new Member();
  a.machine.values.lost.add(REF, "the scrub has found damage");
  a.idle();
  assert.deepEqual([a.status, a.sent, a.repair.repaired], ["intact", [], 1]);
});

test("a copy that arrives after its value was released is dropped", () => {
  const a = new Member().lose();
  const answer = new Member().answer(a.requestTo("b"));
  a.machine.values.release(REF);
  a.receive("b", answer);
  assert.equal(a.repair.repaired, 0);
});
