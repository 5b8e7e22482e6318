/**
 * The workload for CRDTs. It edits replicas at random, checks that replicas with equal versions have equal values, and
 * waits until every replica has every change.
 */

import { VersionVector } from "@quorate/clocks";
import { BoundedMap, type Broken, type Invariant, type NodeId, type Position, type Random } from "@quorate/kernel";
import { type Mark, RunError, type RunView, type Settled, type Workload } from "@quorate/lab";

import type { ShopReplica, ShopVocabulary } from "./shop-replica.ts";
import { type ShopCommand, shopText } from "./shop.ts";

const SAME_VALUE: Invariant<unknown> = { name: "crdt-P3", sentence: "replicas with equal versions have equal values" };

const DURABLE: Invariant<unknown> = { name: "crdt-Y2", sentence: "edits that a replica acknowledges are durable" };

export const INVARIANTS: readonly Invariant<unknown>[] = [SAME_VALUE, DURABLE];

export const MARKS: readonly Mark[] = [
  { name: "edited", text: "an edit is acknowledged" },
  { name: "reconnected", text: "a replica has missed a message, and opens a new channel" },
];

const ITEMS = ["bread", "milk", "tea"];
/**
 * The checker remembers the values of this many version vectors. That is more than the replicas have at any one time.
 */
const VERSIONS = 1_000;

/** A record that is not durable yet, with the version that its replica had after it. */
interface Unsynced {
  readonly position: Position;
  readonly version: VersionVector;
}

export class CrdtWorkload implements Workload<ShopVocabulary, ShopReplica> {
  private readonly run: RunView<ShopVocabulary, ShopReplica>;
  /** The value that was first seen with each version vector. Both are stored as text. */
  private values: BoundedMap<string, string> = new BoundedMap(VERSIONS);
  /** The node to which each pending operation was sent. */
  private readonly asked: Map<number, NodeId> = new Map();
  /** The version that all replicas must eventually reach. It is set when the faults have stopped. */
  private target: VersionVector | undefined;
  /** For each replica, the log position of the last change that it has persisted in its current step. */
  private readonly changed: Map<NodeId, Position> = new Map();
  private readonly unsynced: Map<NodeId, readonly Unsynced[]> = new Map();
  /** For each replica, the version of its latest durable record. */
  private readonly stored: Map<NodeId, VersionVector> = new Map();
  /** The replicas that are in their first step after a start. */
  private readonly restarted: Set<NodeId> = new Set();

  constructor(run: RunView<ShopVocabulary, ShopReplica>) {
    this.run = run;
  }

  started(node: NodeId): void {
    this.restarted.add(node);
  }

  persisted(node: NodeId, _record: ShopVocabulary["Record"], position: Position): void {
    this.changed.set(node, position);
  }

  durable(node: NodeId, upTo: Position): void {
    const records = this.unsynced.get(node) ?? [];
    const last = records.findLast(({ position }) => position <= upTo);
    if (last !== undefined) this.stored.set(node, last.version);
    this.unsynced.set(
      node,
      records.filter(({ position }) => position > upTo),
    );
  }

  /**
   * If a crash has lost changes, clears the checker's table of the value for each version. The restarted node may give
   * the same versions to different changes. That is legal, because the lost changes were never sent.
   */
  stopped(node: NodeId, _kept: number, lost: number): void {
    this.unsynced.delete(node);
    if (lost > 0) this.values = new BoundedMap(VERSIONS);
  }

  /**
   * Checks that a replica still has the changes that it has stored, which a faulty restart would lose. After each step
   * in which it has saved itself, also checks that replicas with equal versions have equal values.
   */
  stepped(node: NodeId, replica: ShopReplica): Broken | undefined {
    if (this.restarted.delete(node) && !replica.version.includes(this.stored.get(node) ?? VersionVector.empty)) {
      return { invariant: DURABLE.name, text: `${node} has restarted without changes that were on its disk` };
    }
    const position = this.changed.get(node);
    if (position === undefined) return undefined;
    this.changed.delete(node);
    const last = { position, version: replica.version };
    this.unsynced.set(node, [...(this.unsynced.get(node) ?? []), last]);
    const version = JSON.stringify(replica.version);
    const value = shopText(replica.value);
    const known = this.values.get(version);
    if (known === undefined) this.values.set(version, value);
    if (known === undefined || known === value) return undefined;
    return { invariant: SAME_VALUE.name, text: `${node} has ${value}, another replica ${known}` };
  }

  noted(_node: NodeId, { type }: ShopVocabulary["Note"]): void {
    this.run.mark(type);
  }

  ask(op: number, random: Random, node: NodeId, words?: readonly string[]): ShopVocabulary["Request"] {
    this.asked.set(op, node);
    if (words !== undefined) return commandOf(words);
    const item = ITEMS[random.below(ITEMS.length)]!;
    const draw = random.below(3);
    return draw === 0 ? { type: "visit" } : { type: draw === 1 ? "add" : "remove", item };
  }

  abandoned(op: number): void {
    this.asked.delete(op);
  }

  answered(op: number, version: VersionVector): Settled {
    const node = this.asked.get(op)!;
    this.asked.delete(op);
    this.run.mark("edited");
    const stored = this.stored.get(node) ?? VersionVector.empty;
    if (stored.includes(version)) return { type: "served" };
    const text = `${node} has acknowledged an edit that is not on its disk yet`;
    return { type: "broken", broken: { invariant: DURABLE.name, text } };
  }

  /**
   * Waits until all replicas have the changes that existed when the faults stopped. Later ones do not count, because
   * clients keep editing.
   */
  missing(core: readonly NodeId[]): string | undefined {
    const versions = core.map((node) => this.run.process(node)!.version);
    this.target ??= versions.reduce((all, version) => all.merge(version), VersionVector.empty);
    const target = this.target;
    if (versions.every((version) => version.includes(target))) return undefined;
    return "a replica lacks earlier changes";
  }
}

/** Parses a request that is written out in a run's list of actions, such as the `add.milk` in `ask.n1.1.add.milk`. */
function commandOf(words: readonly string[]): ShopCommand {
  const [type, item = ""] = words;
  if (type === "visit" && words.length === 1) return { type };
  if ((type === "add" || type === "remove") && words.length === 2) return { type, item };
  throw new RunError(`"${words.join(".")}" must be visit, add.ITEM or remove.ITEM`);
}
