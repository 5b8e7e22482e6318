import assert from "node:assert/strict";
import { test } from "node:test";

import { VersionVector } from "@quorate/clocks";

import type { MessageBatch } from "./message-store.ts";
import { Messaging } from "./messaging.ts";
import type { Ctx, Member, MeshConfig, MessagingMessage } from "./vocabulary.ts";

const INTERVAL_MS = 100;
const KEEP_MS = 60 * INTERVAL_MS;
/** The members by their actors. Each member's address is the same as its actor, and `p` is the publisher. */
const MEMBERS = new Map<string, Member>(["p", "a", "b"].map((name) => [name, { name, address: name, tags: {} }]));

type Output = { type: "messages"; batch: MessageBatch } | { type: "missed"; count: number };

/** One member's messaging, with a context that records its effects. The test carries its messages. */
class Peer {
  readonly messaging: Messaging;
  readonly self: string;
  now = 0;
  /** The sequence numbers that were delivered, and the reports of missed messages. */
  readonly got: (number | string)[] = [];
  readonly sent: (readonly [to: string, message: MessagingMessage])[] = [];
  timers = 0;
  /** How many of the publisher's writes this member has. */
  writes = 0;
  // Messaging uses only the parts of a context that this class has.
  readonly ctx = this as unknown as Ctx;

  constructor(name: string) {
    this.self = name;
    this.messaging = new Messaging({ name, intervalMs: INTERVAL_MS, bufferBytes: 1 << 20 } as MeshConfig, {
      counterOf: () => this.writes,
      hasSeen: ({ counter }) => counter <= this.writes,
    });
  }

  sendEagerly(to: string, message: MessagingMessage): void {
    this.sent.push([to, message]);
  }

  outputEagerly(output: Output): void {
    this.got.push(output.type === "messages" ? output.batch.first : `missed ${output.count}`);
  }

  setTimer(): void {
    this.timers++;
  }

  note(): void {}

  choose(): number {
    return 0;
  }

  /** Receives the publisher's messages with these sequence numbers, each in a batch of its own. */
  receive(...numbers: readonly number[]): this {
    for (const first of numbers) this.messaging.receive(this.ctx, "p", batchOf(first));
    return this;
  }

  hear(from: string, message: MessagingMessage): void {
    this.messaging.onMessage(this.ctx, from, message, MEMBERS);
  }

  /** Sends a message to another member, and handles the answer. */
  ask(other: Peer, message: MessagingMessage): void {
    other.hear(this.self, message);
    this.hear(other.self, other.sent.pop()![1]);
  }

  /** Starts this member at a later time than the others. */
  startAt(now: number): this {
    this.now = now;
    this.messaging.start(this.ctx);
    return this;
  }

  /** Lets time pass, so that old messages are dropped. */
  tickAt(now: number, members = MEMBERS): this {
    this.now = now;
    this.messaging.onTick(this.ctx, [], members);
    return this;
  }

  repairAt(now: number): readonly MessagingMessage[] {
    this.now = now;
    this.messaging.onRepairTimer(this.ctx, MEMBERS);
    return this.sent.splice(0).map(([, message]) => message);
  }
}

const resend = (after: number, count = 0): MessagingMessage => ({ type: "resend", publisher: "p", after, count });
const cursors = (cursor: number): MessagingMessage => ({ type: "cursors", cursors: VersionVector.of([["p", cursor]]) });

function batchOf(first: number, writes = 0): MessageBatch {
  return { publisher: "p", name: "p", first, writes, messages: [{ topic: "t", data: "1" }] };
}

test("only the publisher may declare messages lost", () => {
  const [publisher, other] = ["p", "b"].map((name) =>
    new Peer(name)
      .receive(1, 2)
      .tickAt(KEEP_MS + 1)
      .receive(3),
  );
  const a = new Peer("a").tickAt(KEEP_MS + 1).receive(3);
  a.ask(other!, resend(0));
  assert.deepEqual(a.got, [], "another member may still have what b lacks");
  a.ask(publisher!, resend(0));
  assert.deepEqual(a.got, ["missed 2", 3]);
});

test("a publisher that keeps no message declares all of them lost, but none that it has not published", () => {
  const a = new Peer("a").tickAt(KEEP_MS + 1);
  a.ask(new Peer("p").receive(1, 2).tickAt(KEEP_MS + 1), resend(0));
  assert.deepEqual(a.receive(3).got, ["missed 2", 3]);
});

test("messages are delivered in order and once, and those that have arrived are not skipped", () => {
  const a = new Peer("a").receive(2, 1, 1, 2, 4, 6);
  a.hear("p", { type: "resent", publisher: "p", dropped: 5, droppedAgeMs: 0, batches: [] });
  assert.deepEqual(a.got, [1, 2, "missed 1", 4, "missed 1", 6]);
  assert.deepEqual(a.sent, [["p", { type: "skipped", count: 2 }]]);
});

test("a member asks for a missing message after a short wait, and gives up when nobody keeps it any more", () => {
  const a = new Peer("a").tickAt(1000).receive(1, 3);
  assert.equal(a.timers, 1);
  assert.deepEqual(a.repairAt(1024), []);
  assert.deepEqual(a.repairAt(1025), [resend(1)]);
  assert.deepEqual(a.receive(4).repairAt(999 + KEEP_MS), [resend(1)]);
  a.repairAt(1000 + KEEP_MS);
  assert.deepEqual(a.got, [1, "missed 1", 3, 4]);
  const { timers } = a;
  assert.deepEqual([a.repairAt(2 * KEEP_MS), a.timers], [[], timers], "nothing is missing any more");
});

test("a member asks again at once only if the answer has helped and was not enough", () => {
  const a = new Peer("a");
  a.hear("b", cursors(3));
  a.ask(new Peer("b"), resend(0));
  assert.deepEqual(a.sent, []);
  a.ask(new Peer("b").receive(1), resend(0));
  assert.deepEqual(a.sent.splice(0), [["b", resend(1, 4)]]);
  a.ask(new Peer("b").receive(1, 2, 3), resend(1));
  assert.deepEqual([a.got, a.sent], [[1, 2, 3], []]);
});

test("answers grow up to 4 MiB and end with the gap, while a repeated request gets a small answer", () => {
  const [publisher, a] = [new Peer("p"), new Peer("a")];
  const messages = [{ topic: "t", data: "x".repeat(128 << 10) }];
  for (let first = 1; first <= 62; first++)
    publisher.messaging.receive(publisher.ctx, "p", { ...batchOf(first), messages });
  const sizeOfAnswer = (request: MessagingMessage): number => {
    publisher.hear("a", request);
    const [, answer] = publisher.sent.pop()!;
    assert.ok(answer.type === "resent");
    return answer.batches.length;
  };
  const sizes = [];
  let [request] = a.receive(60).repairAt(INTERVAL_MS);
  while (request !== undefined) {
    assert.deepEqual(a.repairAt(a.now + INTERVAL_MS).map(sizeOfAnswer), [1]);
    sizes.push(sizeOfAnswer(request));
    a.ask(publisher, request);
    request = a.sent.pop()?.[1];
  }
  assert.deepEqual(sizes, [1, 4, 16, 32, 6]);
});

test("a seed's cursors move a joining member forward, and never back", () => {
  const a = new Peer("a").receive(3);
  for (const cursor of [2, 1]) a.messaging.adopt(a.ctx, VersionVector.of([["p", cursor]]));
  assert.deepEqual(a.receive(2, 3, 4).got, [3, 4]);
});

test("a member passes over the messages from before its start, whether or not they are still kept", () => {
  const kept = new Peer("p")
    .receive(1)
    .tickAt(KEEP_MS + 1)
    .receive(2)
    .tickAt(KEEP_MS + 20)
    .receive(3);
  const dropped = new Peer("p")
    .receive(1, 2)
    .tickAt(KEEP_MS + 20)
    .receive(3);
  for (const publisher of [kept, dropped]) {
    const a = new Peer("a").startAt(KEEP_MS + 10).tickAt(KEEP_MS + 20);
    a.ask(publisher, resend(0));
    assert.deepEqual(a.got, [3]);
  }
});

test("once a member has delivered a message, it passes over none of the following ones, however old they are", () => {
  const a = new Peer("a").startAt(50).tickAt(100).receive(1);
  a.ask(new Peer("p").receive(1, 2).tickAt(100), resend(1));
  assert.deepEqual(a.got, [1, 2]);
});

test("a message keeps its age when a repair passes it on", () => {
  const b = new Peer("b").tickAt(100);
  b.ask(new Peer("p").receive(1).tickAt(100), resend(0));
  const a = new Peer("a").startAt(50).tickAt(100);
  a.ask(b, resend(0));
  assert.deepEqual([b.got, a.receive(2).got], [[1], [2]]);
});

test("a message waits for its publisher's earlier writes, and counts as missed if they never come", () => {
  const a = new Peer("a");
  for (const number of [1, 2]) a.messaging.receive(a.ctx, "p", batchOf(number, number));
  a.hear("p", { type: "resent", publisher: "p", dropped: 2, droppedAgeMs: 0, batches: [] });
  a.now = INTERVAL_MS;
  assert.deepEqual(a.messaging.onRepairTimer(a.ctx, MEMBERS), { from: "p", dot: { actor: "p", counter: 1 } });
  assert.deepEqual([a.got, a.sent], [[], []]);
  a.writes = 1;
  a.messaging.unblock(a.ctx);
  assert.deepEqual(a.got, [1]);
  a.repairAt(INTERVAL_MS + KEEP_MS);
  assert.deepEqual(a.got, [1, "missed 1"]);
});

test("a departed publisher is gossiped about only while its messages are kept", () => {
  const a = new Peer("a").receive(1);
  const gossipAt = (now: number, members: typeof MEMBERS): number => {
    a.tickAt(now).messaging.gossip(a.ctx, ["b"], members);
    return a.sent.splice(0).length;
  };
  assert.deepEqual(
    [gossipAt(KEEP_MS - 1, new Map()), gossipAt(KEEP_MS, new Map()), gossipAt(KEEP_MS, MEMBERS)],
    [1, 0, 1],
  );
});

test("a member that gives up skips only the messages that it knows to exist", () => {
  const a = new Peer("a");
  a.hear("b", cursors(2));
  a.repairAt(KEEP_MS);
  assert.deepEqual(a.receive(3).got, ["missed 2", 3]);
});
