/** A driver for one node: the test sends the messages of all others, and controls the clock. */

import assert from "node:assert/strict";

import type { Context, NodeId, Process, RequestId } from "@quorate/kernel";

import { plainWire } from "./plain-wire.ts";
import { type SerfConfig, serfDefaults } from "./serf/config.ts";
import type { SerfMessage } from "./serf/messages.ts";
import type { SerfVocabulary } from "./serf/vocabulary.ts";
import { Serf } from "./serf/serf.ts";
import { lan, type SwimConfig } from "./swim/config.ts";
import { type MemberRecord, type Name, VERSIONS } from "./swim/member.ts";
import type { Alive, Message, Part, SwimVocabulary } from "./swim/messages.ts";
import { Swim } from "./swim/swim.ts";

export const NOTHING: Uint8Array = new Uint8Array(0);

export function aliveMessage(node: Name, incarnation = 1, changes: Partial<Alive> = {}): Alive {
  const meta = plainWire.packTags({});
  return { type: "alive", node, address: node, incarnation, meta, versions: VERSIONS, ...changes };
}

export type SwimHarness = Harness<SwimVocabulary, Swim>;
export type SerfHarness = Harness<SerfVocabulary, Serf>;

export class Harness<V extends SwimVocabulary | SerfVocabulary, P extends Process<V>> implements Context<V> {
  readonly self: NodeId = "a";
  now = 0;
  readonly node: P;
  readonly swim: Swim;
  sent: { readonly to: NodeId; readonly message: Message }[] = [];
  outputs: V["Output"][] = [];
  notes: V["Note"][] = [];
  records: V["Record"][] = [];
  responses: Map<RequestId, V["Response"]> = new Map();
  /** The time at which each timer is due. */
  timers: Map<V["Timer"], number> = new Map();
  /** The values that `choose` returns next. Once the list is empty, it returns 0. */
  choices: number[] = [];
  private requests: RequestId = 0;

  constructor(node: P, swim: Swim) {
    this.node = node;
    this.swim = swim;
    this.node.onStart(this);
  }

  // Inputs to the node under test.

  receive(from: NodeId, ...parts: readonly Part[]): void {
    this.node.onMessage(this, from, { type: "packet", parts, checksum: false });
  }

  receiveStream(from: NodeId, message: Message): void {
    this.node.onMessage(this, from, message);
  }

  /** Makes the node learn of the named members, by delivering an alive message for each. */
  addMembers(...names: readonly Name[]): void {
    for (const name of names) this.receive(name, aliveMessage(name));
  }

  request(request: V["Request"]): RequestId {
    const id = ++this.requests;
    this.node.onRequest?.(this, id, request);
    return id;
  }

  /** Fires an armed timer at its time. */
  fire(timer: V["Timer"]): void {
    const due = this.timers.get(timer);
    assert.ok(due !== undefined, `${timer} is armed`);
    this.now = Math.max(this.now, due);
    this.timers.delete(timer);
    this.node.onTimer?.(this, timer);
  }

  /** Advances the clock and fires the timers that become due, in order. */
  runFor(ms: number): void {
    const until = this.now + ms;
    for (;;) {
      const [next] = [...this.timers].toSorted(([, a], [, b]) => a - b);
      if (next === undefined || next[1] > until) break;
      this.fire(next[0]);
    }
    this.now = until;
  }

  // Inspecting the node's effects.

  /** Removes and returns the packet parts sent to `to`, or to any node, since the last call. */
  take(to?: NodeId): readonly Part[] {
    const taken = this.sent.filter((each) => to === undefined || each.to === to);
    this.sent = this.sent.filter((each) => !taken.includes(each));
    return taken.flatMap(({ message }) => (message.type === "packet" ? message.parts : []));
  }

  /** The parts of one type among those that {@link take} returns. */
  parts<T extends Part["type"]>(type: T, to?: NodeId): readonly (Part & { readonly type: T })[] {
    // The filter guarantees this type.
    return this.take(to).filter((part) => part.type === type) as (Part & { readonly type: T })[];
  }

  streams(): readonly { readonly to: NodeId; readonly message: Message }[] {
    const taken = this.sent.filter(({ message }) => message.type !== "packet");
    this.sent = this.sent.filter((each) => !taken.includes(each));
    return taken;
  }

  /** Begins a probe. Returns the ping and all parts that were sent. */
  probe(): { readonly node: Name; readonly seq: number; readonly parts: readonly Part[] } {
    this.take();
    this.fire("probe");
    const parts = this.take();
    const ping = parts.find((part) => part.type === "ping");
    assert.ok(ping?.type === "ping", "a probe pings");
    return { node: ping.node, seq: ping.seq, parts };
  }

  member(name: Name): MemberRecord | undefined {
    return this.swim.members.get(name);
  }

  state(name: Name): MemberRecord["state"] | undefined {
    return this.member(name)?.state;
  }

  notesOf<T extends V["Note"]["type"]>(type: T): readonly (V["Note"] & { readonly type: T })[] {
    // The filter guarantees this type.
    return this.notes.filter((note) => note.type === type) as (V["Note"] & { readonly type: T })[];
  }

  outputsOf<T extends V["Output"]["type"]>(type: T): readonly (V["Output"] & { readonly type: T })[] {
    // The filter guarantees this type.
    return this.outputs.filter((output) => output.type === type) as (V["Output"] & { readonly type: T })[];
  }

  // The `Context` that the node runs in.

  send(to: NodeId, message: Message): void {
    this.sent.push({ to, message });
  }

  sendEagerly(to: NodeId, message: Message): void {
    this.sent.push({ to, message });
  }

  persist(record: V["Record"]): number {
    return this.records.push(record);
  }

  checkpoint(records: Iterable<V["Record"]>): void {
    this.records = [...records];
  }

  setTimer(timer: V["Timer"], delayMs: number): void {
    this.timers.set(timer, this.now + delayMs);
  }

  cancelTimer(timer: V["Timer"]): void {
    this.timers.delete(timer);
  }

  reply(id: RequestId, response: V["Response"]): void {
    this.responses.set(id, response);
  }

  replyEagerly(id: RequestId, response: V["Response"]): void {
    this.responses.set(id, response);
  }

  output(value: V["Output"]): void {
    this.outputs.push(value);
  }

  outputEagerly(value: V["Output"]): void {
    this.outputs.push(value);
  }

  note(observation: V["Note"]): void {
    this.notes.push(observation);
  }

  choose(count: number): number {
    const choice = this.choices.shift() ?? 0;
    assert.ok(choice < count);
    return choice;
  }
}

/** A SWIM node `a` that knows the other members named. */
export function swimHarness(others: readonly Name[], settings: Partial<SwimConfig> = {}): SwimHarness {
  const swim = new Swim(lan({ name: "a", wire: plainWire, ...settings }));
  const harness = new Harness<SwimVocabulary, Swim>(swim, swim);
  harness.addMembers(...others);
  harness.take();
  return harness;
}

export function serfHarness(others: readonly Name[], settings: Partial<SerfConfig> = {}): SerfHarness {
  const serf = new Serf(serfDefaults(lan({ name: "a", wire: plainWire }), settings));
  const harness = new Harness<SerfVocabulary, Serf>(serf, serf.swim);
  harness.addMembers(...others);
  harness.take();
  return harness;
}

export function receiveUser(harness: SerfHarness, body: SerfMessage, from = "b"): void {
  harness.receive(from, { type: "user", body });
}

/** Serf's messages to `to`, or to any node, since the last call. */
export function userMessages(harness: SerfHarness, to?: string): readonly SerfMessage[] {
  return harness.parts("user", to).map(({ body }) => body);
}
