import assert from "node:assert/strict";
import { test } from "node:test";

import { type Context, decode, encode, type Process, type RequestId, type VocabularyOf } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { incarnationCodec, type IncarnationRecord, Incarnations, nodeOf } from "./identity.ts";

class Memory {
  readonly records: IncarnationRecord[] = [];

  persist(record: IncarnationRecord): void {
    this.records.push(record);
  }
}

function life(disk: Memory, place: string, nonce: number): string {
  const incarnations = new Incarnations("n");
  for (const record of disk.records) incarnations.recover(record);
  return incarnations.start(disk, place, nonce);
}

test("after a restart with the same place, the actor is the same", () => {
  const disk = new Memory();
  assert.equal(life(disk, "here", 1), life(disk, "here", 2));
  assert.equal(disk.records.length, 1);
});

test("a copy of the disk in another place is a new actor, and the original keeps its name", () => {
  const disk = new Memory();
  const original = life(disk, "here", 1);
  const copy = new Memory();
  copy.records.push(...disk.records);
  assert.notEqual(life(copy, "there", 2), original);
  assert.equal(life(disk, "here", 3), original);
});

test("two copies that start separately are different actors, because of their nonces", () => {
  const disk = new Memory();
  life(disk, "here", 1);
  const copies = [7, 8].map((nonce) => {
    const copy = new Memory();
    copy.records.push(...disk.records);
    return life(copy, `place ${nonce}`, nonce);
  });
  assert.notEqual(copies[0], copies[1]);
});

test("a node that has lost its disk is a new actor, also with the same name", () => {
  assert.notEqual(life(new Memory(), "here", 1), life(new Memory(), "here", 2));
});

test("a restored backup starts a new incarnation when it receives its own later events", () => {
  const disk = new Memory();
  const incarnations = new Incarnations("n");
  const first = incarnations.start(disk, "here", 1);
  const second = incarnations.renew(disk, 2);
  assert.notEqual(first, second);
  assert.equal(life(disk, "here", 3), second);
  assert.equal(nodeOf(second), "n");
});

test("records are decoded to themselves", () => {
  const record = { type: "incarnation", epoch: 3, nonce: 2 ** 32 - 1, place: "here" } as const;
  assert.deepEqual(decode(incarnationCodec, encode(incarnationCodec, record)), record);
});

type TestVocabulary = VocabularyOf<{ Record: IncarnationRecord; Request: "act"; Response: string; Output: string }>;

/** Counts events in memory only, so an actor name must never be reused after a restart. */
class Actor implements Process<TestVocabulary> {
  private readonly incarnations: Incarnations;
  private acts = 0;

  constructor(name: string) {
    this.incarnations = new Incarnations(name);
  }

  recover(record: IncarnationRecord): void {
    this.incarnations.recover(record);
  }

  onStart(ctx: Context<TestVocabulary>): void {
    const nonce = ctx.choose(2 ** 32);
    this.incarnations.start(ctx, `life ${nonce}`, nonce);
  }

  onMessage(): void {}

  onRequest(ctx: Context<TestVocabulary>, id: RequestId): void {
    this.acts += 1;
    const dot = `${this.incarnations.actor}:${this.acts}`;
    ctx.output(dot);
    ctx.reply(id, dot);
  }
}

test("no dot is sent twice, despite crashes during writes and lost disks", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const seen: string[] = [];
    const simulation = new Simulation<TestVocabulary, Actor>({
      seed,
      nodes: ["n"],
      create: (id) => new Actor(id),
      syncMs: [1, 20],
      freeze: true,
      onOutput: (_, dot) => seen.push(dot),
    });
    for (let i = 0; i < 40; i++) {
      simulation.request("n", "act", () => {});
      simulation.runFor(simulation.random.below(10));
      if (!simulation.random.chance(1, 4)) continue;
      simulation.crash("n");
      if (simulation.random.chance(1, 5)) simulation.wipe("n");
      simulation.start("n");
    }
    simulation.runFor(100);
    assert.ok(seen.length > 0);
    assert.equal(new Set(seen).size, seen.length, `seed ${seed}`);
  }
});
