/**
 * Mutation tests of the conformance suite. This file has a small correct driver, and variants of it with one bug each.
 * The correct driver must pass the suite, and each variant must fail.
 */
import assert from "node:assert/strict";
import { test } from "node:test";

import type { Context, NodeId, Position, Process, RequestId } from "../process.ts";
import type { Driver, Seen, Cluster } from "./driver.ts";
import type { ScriptMessage, ScriptRecord, Program, ScriptVocabulary, TimedReport, ScriptOutput } from "./script.ts";
import { conformance } from "./suite.ts";

const BUGS = [
  "time passes within a step",
  "a request made by an answer's callback runs within the same step",
  "a message to the own node is delivered within the same step",
  "the sender's name is wrong",
  "an unknown receiver stops the step",
  "missing optional handlers are called",
  "a node gets a hint that it is unreachable itself",
  "effects do not wait for the disk",
  "effects wait for records persisted later in their step",
  "only steps that persist something wait",
  "waiting effects take effect in reverse order",
  "waiting effects take effect twice",
  "onDurable is called before the effects that waited",
  "eager effects wait",
  "waiting effects survive a crash",
  "timers fire early",
  "a timer set again fires twice",
  "a cancelled timer fires",
  "a due timer cannot be cancelled",
  "timers survive a crash",
  "timers are kept by name in an object",
  "the last durable record is lost in a crash",
  "the oldest undurable record is lost in a crash",
  "a checkpoint replaces later records, too",
  "a checkpoint keeps the records that it replaces",
  "a checkpoint is neither read to its end nor closed",
  "effects wait for a checkpoint",
  "a choice can equal its bound",
  "onIdle is never called",
  "onIdle is called after requests only",
  "records persisted in onIdle are not written",
  "onDurable is called when a write begins",
  "onDurable gets a count instead of a position",
  "positions skip",
  "received bytes are overwritten later",
  "records are recovered in reverse order",
  "recovered records count as not durable",
  "notes wait for the disk",
  "an answer is returned to the previous request",
  "a request is delivered again after a restart",
] as const;

/** Virtual time after which every pending event has happened. */
const DEADLINE_MS = 500;

type Bug = (typeof BUGS)[number];

interface Event {
  readonly time: number;
  readonly node: Node;
  readonly starts: number;
  readonly run: () => void;
}

class Node implements Context<ScriptVocabulary> {
  readonly self: NodeId;
  readonly seen: Seen[] = [];
  readonly cluster: TinyCluster;
  process: Process<ScriptVocabulary> | undefined;
  starts = 0;
  image: readonly ScriptRecord[] = [];
  records: ScriptRecord[] = [];
  /** Number of durable records. Positions are counted from `base`. */
  safe = 0;
  base = 0;
  writing = false;
  disksHeld = false;
  heldDisk: (() => void)[] = [];
  waiting: { position: Position; readonly leave: () => void }[] = [];
  timers: Map<string, Event> = new Map();
  asked: { readonly id: RequestId; readonly program: Program }[] = [];
  private imagePending = false;
  private busy = false;
  private stepAt = 0;
  private persistedAtStart = 0;
  private buffers: Uint8Array[] = [];

  constructor(self: NodeId, cluster: TinyCluster) {
    this.self = self;
    this.cluster = cluster;
  }

  get now(): number {
    return this.is("time passes within a step") ? this.cluster.now + this.stepAt++ : this.cluster.now;
  }

  is(bug: Bug): boolean {
    return this.cluster.bug === bug;
  }

  get persisted(): Position {
    return this.base + this.records.length;
  }

  private hold(leave: () => void): void {
    const { persisted } = this;
    if (this.is("effects do not wait for the disk")) return leave();
    const idle = this.persistedAtStart === persisted;
    if (this.is("only steps that persist something wait") && idle) return leave();
    const end = this.is("effects wait for records persisted later in their step");
    const isReported = this.is("onDurable is called before the effects that waited");
    if (this.imagePending) this.waiting.push({ position: persisted + 1, leave });
    else if (end || persisted > this.base + this.safe || (this.waiting.length > 0 && !isReported)) {
      this.waiting.push({ position: end ? Infinity : persisted, leave });
    } else leave();
  }

  private eager(leave: () => void): void {
    if (this.is("eager effects wait")) this.hold(leave);
    else leave();
  }

  send(to: NodeId, message: ScriptMessage): void {
    this.hold(() => this.cluster.transmit(this, to, message));
  }
  sendEagerly(to: NodeId, message: ScriptMessage): void {
    this.eager(() => this.cluster.transmit(this, to, message));
  }
  output(value: ScriptOutput): void {
    this.hold(() => this.seen.push({ type: "output", output: value }));
  }
  outputEagerly(value: ScriptOutput): void {
    this.eager(() => this.seen.push({ type: "output", output: value }));
  }
  reply(id: RequestId, response: ScriptOutput): void {
    this.hold(() => this.answer(id, response));
  }
  replyEagerly(id: RequestId, response: ScriptOutput): void {
    this.eager(() => this.answer(id, response));
  }
  private answer(id: RequestId, response: ScriptOutput): void {
    const request = this.is("an answer is returned to the previous request") && id > 1 ? id - 1 : id;
    this.seen.push({ type: "reply", request, response });
    this.cluster.users.get(id)?.();
  }
  note(note: TimedReport): void {
    const add = () => this.seen.push({ type: "note", note });
    if (this.is("notes wait for the disk")) this.hold(add);
    else add();
  }
  choose(count: number): number {
    return this.is("a choice can equal its bound") ? count : (this.persisted * 7) % count;
  }
  persist(record: ScriptRecord): Position {
    this.records.push(record);
    return this.is("positions skip") ? this.persisted * 2 : this.persisted;
  }

  checkpoint(records: Iterable<ScriptRecord>): void {
    if (this.is("a checkpoint is neither read to its end nor closed")) {
      void records[Symbol.iterator]().next();
      return;
    }
    const image = [...records];
    const { persisted } = this;
    const replace = () => {
      const later = this.is("a checkpoint replaces later records, too");
      const end = (later ? this.persisted : persisted) - this.base;
      if (end < 0) return;
      if (!this.is("a checkpoint keeps the records that it replaces")) this.records.splice(0, end);
      else return void (this.image = [...this.image, ...image]);
      this.safe = Math.max(0, this.safe - end);
      this.base += end;
      this.image = image;
    };
    this.imagePending = this.is("effects wait for a checkpoint");
    this.hold(replace);
  }

  setTimer(name: string, delayMs: number, jitterMs: number = 0): void {
    if (!this.is("a timer set again fires twice")) this.cancelTimer(name);
    if (this.is("timers are kept by name in an object") && name in {}) return;
    const early = this.is("timers fire early") ? 1 : 0;
    const time = this.cluster.now + Math.max(0, delayMs - early) + (jitterMs >> 1);
    const fire = () => {
      if (this.timers.get(name) === event) this.timers.delete(name);
      this.process!.onTimer?.(this, name);
    };
    const event = this.cluster.schedule(this, time, fire);
    this.timers.set(name, event);
  }
  cancelTimer(name: string): void {
    const event = this.timers.get(name);
    if (event === undefined || this.is("a cancelled timer fires")) return;
    if (this.is("a due timer cannot be cancelled") && event.time <= this.cluster.now) return;
    this.timers.delete(name);
    this.cluster.cancel(event);
  }

  start(): void {
    this.process = this.cluster.create(this.self);
    const records = [...this.image, ...this.records];
    if (this.is("records are recovered in reverse order")) records.reverse();
    for (const record of records) this.process.recover?.(record);
    if (this.is("recovered records count as not durable")) this.safe = 0;
    this.step(() => this.process!.onStart(this));
    if (!this.is("a request is delivered again after a restart")) this.asked = [];
    for (const { id, program } of this.asked) this.deliver(id, program);
  }

  deliver(id: RequestId, program: Program): void {
    if (this.busy && this.is("a request made by an answer's callback runs within the same step")) {
      return this.process!.onRequest!(this, id, program);
    }
    this.cluster.schedule(this, this.cluster.now, () => {
      const { process } = this;
      if (this.is("missing optional handlers are called")) {
        process!.onRequest!(this, id, program);
      } else process!.onRequest?.(this, id, program);
    });
  }

  receive(from: NodeId, message: ScriptMessage): void {
    if (message.type === "plain" && this.is("received bytes are overwritten later")) {
      this.buffers.push(message.body);
      if (this.buffers.length > 30) this.buffers.shift()!.fill(0);
    }
    const sender = this.is("the sender's name is wrong") ? this.self : from;
    this.process!.onMessage(this, sender, message);
  }

  step(run: () => void, isRequest: boolean = false): void {
    this.stepAt = 0;
    this.persistedAtStart = this.persisted;
    this.busy = true;
    run();
    this.busy = false;
    const hasIdle = isRequest || !this.is("onIdle is called after requests only");
    const written = this.persisted;
    if (hasIdle && !this.is("onIdle is never called")) this.process!.onIdle?.(this);
    this.write(this.is("records persisted in onIdle are not written") ? written : this.persisted);
    for (const one of this.waiting) if (one.position === Infinity) one.position = this.persisted;
    if (this.persisted === this.base + this.safe) this.leave(this.persisted);
  }

  /** Writes everything up to `position`, one write at a time. */
  private write(position: Position): void {
    if (this.writing || position <= this.base + this.safe) return;
    this.writing = true;
    const { starts } = this;
    const early = this.is("onDurable is called when a write begins");
    if (early) this.report(position);
    const done = () => {
      if (starts !== this.starts) return;
      this.writing = false;
      const reportsFirst = this.is("onDurable is called before the effects that waited");
      this.safe = position - this.base;
      if (reportsFirst) this.report(position);
      this.leave(position);
      if (!early && !reportsFirst) this.report(position);
    };
    const sync = () => this.cluster.schedule(this, this.cluster.now + 2, done);
    if (this.disksHeld) this.heldDisk.push(sync);
    else sync();
  }

  private report(position: Position): void {
    const count = this.is("onDurable gets a count instead of a position");
    this.process!.onDurable?.(this, count ? position + 1 : position);
  }

  private leave(position: Position): void {
    const free = this.waiting.filter((one) => one.position <= position);
    this.waiting = this.waiting.filter((one) => one.position > position);
    if (this.is("waiting effects take effect in reverse order")) free.reverse();
    for (const { leave } of free) {
      leave();
      if (this.is("waiting effects take effect twice")) leave();
    }
  }

  crash(): void {
    this.process = undefined;
    this.starts++;
    this.writing = false;
    this.heldDisk = [];
    if (this.is("the last durable record is lost in a crash") && this.safe > 0) this.safe--;
    if (this.is("the oldest undurable record is lost in a crash")) {
      this.records.splice(this.safe, 1);
      this.safe = this.records.length;
    } else this.records.length = this.safe;
    if (!this.is("waiting effects survive a crash")) this.waiting = [];
    else for (const one of this.waiting) one.position = 0;
    for (const event of this.timers.values()) {
      if (this.is("timers survive a crash")) {
        this.cluster.events.push({ ...event, starts: this.starts });
      }
      this.cluster.cancel(event);
    }
    this.timers.clear();
  }
}

class TinyCluster implements Cluster {
  now = 0;
  events: Event[] = [];
  readonly create: (node: NodeId) => Process<ScriptVocabulary>;
  readonly bug: Bug | undefined;
  readonly users: Map<RequestId, () => void> = new Map();
  private readonly nodes: Map<NodeId, Node>;
  private requests = 0;

  constructor(ids: readonly NodeId[], create: (node: NodeId) => Process<ScriptVocabulary>, bug: Bug | undefined) {
    this.create = create;
    this.bug = bug;
    this.nodes = new Map(ids.map((id) => [id, new Node(id, this)]));
    for (const node of this.nodes.values()) node.start();
  }

  schedule(node: Node, time: number, run: () => void): Event {
    const event = { time, node, starts: node.starts, run };
    const at = this.events.findLastIndex((other) => other.time <= time);
    this.events.splice(at + 1, 0, event);
    return event;
  }

  cancel(event: Event): void {
    this.events = this.events.filter((other) => other !== event);
  }

  transmit(from: Node, to: NodeId, message: ScriptMessage): void {
    const node = this.nodes.get(to);
    if (node === undefined) {
      assert.notEqual(this.bug, "an unknown receiver stops the step");
      return;
    }
    if (this.bug === "a message to the own node is delivered within the same step" && node === from) {
      return node.receive(from.self, message);
    }
    // A message may arrive after a restart of its receiver.
    const deliver = () => {
      if (node.process !== undefined) node.step(() => node.receive(from.self, message));
    };
    const at = this.events.findLastIndex((other) => other.time <= this.now + 1);
    this.events.splice(at + 1, 0, { time: this.now + 1, node, starts: -1, run: deliver });
  }

  request(id: NodeId, program: Program, onReply?: () => void): RequestId {
    const node = this.node(id);
    const request = ++this.requests;
    if (onReply !== undefined) this.users.set(request, onReply);
    node.asked.push({ id: request, program });
    node.deliver(request, program);
    return request;
  }

  async crash(id: NodeId): Promise<void> {
    this.node(id).crash();
    if (this.bug !== "a node gets a hint that it is unreachable itself") return;
    for (const node of this.nodes.values()) {
      this.schedule(node, this.now, () => node.process?.onUnreachable?.(node, node.self));
    }
  }

  async start(id: NodeId): Promise<void> {
    this.node(id).start();
  }

  holdDisk(id: NodeId): void {
    this.node(id).disksHeld = true;
  }

  releaseDisk(id: NodeId): void {
    const node = this.node(id);
    node.disksHeld = false;
    for (const sync of node.heldDisk.splice(0)) sync();
  }

  async until(holds: () => boolean): Promise<boolean> {
    const end = this.now + DEADLINE_MS;
    while (!holds()) {
      const event = this.events.shift();
      if (event === undefined || event.time > end) return false;
      this.now = Math.max(this.now, event.time);
      if (event.starts < 0) event.run();
      else if (event.starts === event.node.starts && event.node.process !== undefined) {
        event.node.step(event.run, event.node.asked.length > 0);
      }
    }
    return true;
  }

  seen(id: NodeId): readonly Seen[] {
    return this.node(id).seen;
  }

  async close(): Promise<void> {
    this.events = [];
  }

  private node(id: NodeId): Node {
    return this.nodes.get(id)!;
  }
}

function driver(bug: Bug | undefined): Driver {
  return { holdsDisk: true, open: async (nodes, create) => new TinyCluster(nodes, create, bug) };
}

test("a correct driver passes every case", async () => {
  for (const one of conformance) await one.run(driver(undefined));
});

for (const bug of BUGS) {
  test(`found: ${bug}`, async () => {
    const found: unknown[] = [];
    for (const one of conformance) {
      await one.run(driver(bug)).catch((error: unknown) => found.push(error));
      if (found.length > 0) return;
    }
    assert.fail("no case fails");
  });
}
