/**
 * The cluster on which a transcript (a scripted test) runs. It holds the nodes and the messages between them, and a
 * step happens only when the script commands it.
 */

import {
  type Format,
  invariant,
  InvariantChecker,
  InvariantViolation,
  MalformedInput,
  type NodeId,
  type Process,
  type Vocabulary,
} from "@quorate/kernel";

import { STEP } from "../notation.ts";
import type { ScriptAdapter } from "./script-adapter.ts";
import { type NodeEnvironment, TranscriptNode } from "./node.ts";
import { Trace } from "./trace.ts";

export interface Pending<V extends Vocabulary> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: V["Message"];
  /** Whether the script has set the message aside with `delay`. Only `deliver late` then delivers it. */
  readonly late: boolean;
}

/** If the cluster has not become idle after this many message deliveries, the script fails. */
const MAX_DELIVERIES = 2_000;

export class ScriptedCluster<V extends Vocabulary, P extends Process<V>> implements NodeEnvironment<V, P> {
  readonly format: Format<V, P>;
  readonly trace: Trace = new Trace();
  /** Messages in flight, oldest first. */
  pending: Pending<V>[] = [];
  readonly nodes: Map<NodeId, TranscriptNode<V, P>> = new Map();
  /** Whether the current step is expected to violate an invariant. */
  fatal = false;

  private readonly adapter: ScriptAdapter<V, P>;
  private readonly invariants: InvariantChecker<P>;
  private settings: ReadonlyMap<string, string> = new Map();
  private readonly cut: Set<string> = new Set();
  private requests = 0;

  constructor(adapter: ScriptAdapter<V, P>) {
    this.adapter = adapter;
    this.format = adapter.format;
    this.invariants = new InvariantChecker(adapter.invariants ?? []);
  }

  found(ids: readonly NodeId[], settings: ReadonlyMap<string, string>): void {
    invariant(this.nodes.size === 0, "a script creates one cluster");
    this.settings = settings;
    for (const id of ids) this.nodes.set(id, new TranscriptNode<V, P>(id, this));
    for (const id of ids) this.start(id);
  }

  node(id: NodeId): TranscriptNode<V, P> {
    const node = this.nodes.get(id);
    invariant(node !== undefined, `there is no node ${id}`);
    return node;
  }

  start(id: NodeId): void {
    const node = this.node(id);
    invariant(node.process === undefined, `${id} is already running`);
    this.trace.heading(STEP.start(id));
    this.guard(node, () => {
      node.start(this.adapter.create(id, [...this.nodes.keys()], this.settings));
    });
  }

  crash(id: NodeId): void {
    const node = this.running(id);
    this.trace.heading(STEP.crash(id));
    node.crash();
  }

  wipe(id: NodeId): void {
    this.trace.heading(`${id} loses its disk`);
    this.node(id).wipe();
  }

  fire(id: NodeId, timer: V["Timer"]): void {
    const node = this.running(id);
    invariant(node.fire(timer), `${id} has timers ${node.armed.join(", ")}, but not ${timer}`);
    const heading = STEP.timer(`${id} at ${node.now}`, timer);
    this.step(node, heading, (process) => process.onTimer?.(node, timer));
  }

  ask(id: NodeId, words: readonly string[]): void {
    const node = this.running(id);
    const request = this.adapter.parseRequest(words);
    const number = ++this.requests;
    const heading = STEP.request(id, `${number}: ${words.join(" ")}`);
    this.step(node, heading, (process) => process.onRequest?.(node, number, request));
  }

  unreachable(id: NodeId, peer: NodeId): void {
    const node = this.running(id);
    this.step(node, STEP.unreachable(id, peer), (process) => process.onUnreachable?.(node, peer));
  }

  sync(id: NodeId, count: number): void {
    const node = this.running(id);
    invariant(node.unsynced > 0, `${id} has no pending writes`);
    this.step(node, STEP.sync(id, count === Infinity ? "" : ` up to record ${count}`), () => node.sync(count));
  }

  /**
   * Runs the script's `idle` command. After `busy`, a node's `onIdle` calls are held back so that its inputs form one
   * batch. This ends the batch.
   */
  idle(id: NodeId): void {
    const node = this.running(id);
    node.busy = false;
    this.step(node, STEP.idle(id), () => {});
  }

  deliver(pending: Pending<V>): void {
    this.remove(pending);
    const { from, to, message } = pending;
    const node = this.node(to);
    if (node.process === undefined) {
      return this.trace.heading(`lost ${this.describe(pending)}: ${to} is down`);
    }
    const heading = STEP.message(to, from, this.format.message(message));
    this.step(node, heading, (process) => process.onMessage(node, from, message));
  }

  drop(pending: Pending<V>): void {
    this.remove(pending);
    this.trace.heading(`lost ${this.describe(pending)}`);
  }

  delay(pending: Pending<V>): void {
    this.remove(pending);
    this.pending.push({ ...pending, late: true });
    this.trace.heading(`late ${this.describe(pending)}`);
  }

  duplicate(pending: Pending<V>): void {
    this.pending.push({ ...pending });
    this.trace.heading(`twice ${this.describe(pending)}`);
  }

  /** Delivers messages, oldest first, until there are none between the nodes in `among`. */
  settle(among: readonly NodeId[]): void {
    for (let delivered = 0; ; delivered++) {
      const next = this.pending.find(({ from, to, late }) => !late && among.includes(from) && among.includes(to));
      if (next === undefined) return;
      invariant(delivered < MAX_DELIVERIES, "the cluster becomes idle");
      this.deliver(next);
    }
  }

  sever(from: NodeId, to: NodeId): void {
    this.cut.add(`${from}>${to}`);
  }

  heal(): void {
    this.cut.clear();
  }

  transmit(from: NodeId, to: NodeId, message: V["Message"], eager: boolean): void {
    const lost = this.cut.has(`${from}>${to}`);
    this.trace.send("", to, this.format.message(message) + (lost ? " (lost)" : ""), eager);
    if (!lost) this.pending.push({ from, to, message, late: false });
  }

  kind(message: V["Message"]): string {
    return this.adapter.kind?.(message) ?? this.format.message(message).split(" ", 1)[0]!;
  }

  describe({ from, to, message }: Pending<V>): string {
    return `${from}>${to} ${this.format.message(message)}`;
  }

  private running(id: NodeId): TranscriptNode<V, P> {
    const node = this.node(id);
    invariant(node.process !== undefined, `${id} is down`);
    return node;
  }

  private remove(pending: Pending<V>): void {
    this.pending.splice(this.pending.indexOf(pending), 1);
  }

  private step(node: TranscriptNode<V, P>, heading: string, act: (process: P) => void): void {
    this.trace.heading(heading);
    const { process } = node;
    invariant(process !== undefined, "only a running node takes a step");
    this.guard(node, () => {
      act(process);
      node.settle();
    });
  }

  /**
   * Runs a step and handles its errors as any driver does: a malformed message is rejected, and a violated invariant
   * stops the node. Any other error is a fault of the script.
   */
  private guard(node: TranscriptNode<V, P>, act: () => void): void {
    try {
      act();
    } catch (error) {
      if (error instanceof MalformedInput) {
        return this.trace.heading(`${node.self} rejects the message: ${error.message}`);
      }
      if (!(error instanceof InvariantViolation)) throw error;
      if (this.fatal) this.trace.heading(`${node.self} stops: ${error.message}`);
      else this.trace.alarm(`${node.self} stops: ${error.message}`);
      node.crash();
    }
    const up = [...this.nodes].flatMap(([id, { process }]) => (process === undefined ? [] : [[id, process] as const]));
    const broken = this.invariants.check(up) ?? this.adapter.check?.(up);
    if (broken !== undefined) this.trace.alarm(broken);
  }
}
