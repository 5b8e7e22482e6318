/** Collects each transaction's messages, states and disk writes during a run, in the order in which they happen. */

import { type CommitVocabulary, parseTxId, type TxId } from "@quorate/commit";
import type { NodeId } from "@quorate/kernel";
import { type Action, actionText, type Spectator } from "@quorate/lab";
import type { Done, SiteRecord } from "@quorate/subjects/two-phase";

import type { Frame } from "../../play/frame.ts";
import { type MessageName, messageName, type StateName, stateOf } from "./names.ts";

type Message = CommitVocabulary["Message"];

interface Event {
  readonly atMs: number;
  /** A sequence number that also orders events within the same millisecond. */
  readonly order: number;
}

export interface Sent extends Event {
  readonly type: "sent";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly name: MessageName;
  /** When the message reaches the receiver, or `undefined` if the network loses it. */
  readonly dueMs: number | undefined;
  /** Whether the receiver has processed the message. It stays false if the receiver is down. */
  isReceived: boolean;
}

export interface Write {
  readonly position: number;
  readonly tx: TxId | undefined;
  /** When the disk synced the record or a crash lost it. It is `Infinity` until then. */
  endMs: number;
  /** How the write ended. `forced` means that a message had to wait for its sync. */
  result: "forced" | "unforced" | "lost";
}

export interface Entered extends Event {
  readonly type: "entered";
  readonly node: NodeId;
  readonly state: StateName;
  write: Write | undefined;
}

export type Entry = Sent | Entered | (Event & { readonly type: "received"; readonly sent: Sent });

export interface Fault extends Event {
  readonly type: "fault";
  readonly text: string;
}

export interface Transaction {
  readonly id: TxId;
  readonly coordinator: NodeId;
  readonly startMs: number;
  participants: readonly NodeId[];
  readonly entries: Entry[];
}

export class Transactions implements Spectator {
  readonly faults: Fault[] = [];
  /** All transactions, in the order of their first events. */
  readonly all: Transaction[] = [];
  readonly byId: Map<TxId, Transaction> = new Map();
  private simulation: { readonly now: number } = { now: 0 };
  private order = 0;
  private readonly inFlight: WeakMap<Message, Sent> = new WeakMap();
  private readonly unsynced: Map<NodeId, Write[]> = new Map();
  /** The writes that became durable in the current simulation step. */
  private synced: readonly Write[] = [];

  opened(simulation: { readonly now: number }): void {
    this.simulation = simulation;
  }

  steps(_node: NodeId, kind: string, _from: NodeId, payload: unknown): void {
    this.synced = [];
    if (kind !== "message") return;
    const message = payload as Message; // Safe: `kind` was checked above.
    const sent = this.inFlight.get(message);
    if (sent === undefined || sent.isReceived) return;
    sent.isReceived = true;
    this.of(message.tx).entries.push({ type: "received", ...this.stamp(), sent });
  }

  sent(from: NodeId, to: NodeId, message: Message, _eager: boolean, delays: readonly number[]): void {
    const transaction = this.of(message.tx);
    if (message.type === "prepare") {
      transaction.participants = message.participants;
      this.enter(from, message.tx, "collecting");
    }
    this.force(message.tx);
    // A coordinator that is also a participant has only one lifeline, so its messages to itself are not drawn.
    if (from === to) return;
    const stamp = this.stamp();
    const dueMs = delays.length === 0 ? undefined : stamp.atMs + Math.min(...delays);
    const name = messageName(message);
    const sent: Sent = { type: "sent", ...stamp, from, to, name, dueMs, isReceived: false };
    this.inFlight.set(message, sent);
    transaction.entries.push(sent);
  }

  persisted(node: NodeId, written: SiteRecord, position: number): void {
    const record = written.type === "commit" ? written.record : written;
    const state = stateOf(record);
    const tx = "tx" in record ? record.tx : undefined;
    const write: Write = { position, tx, endMs: Infinity, result: "unforced" };
    this.unsynced.set(node, [...(this.unsynced.get(node) ?? []), write]);
    if (state !== undefined && tx !== undefined) this.enter(node, tx, state, write);
  }

  durable(node: NodeId, position: number): void {
    const unsynced = this.unsynced.get(node) ?? [];
    const count = unsynced.filter((write) => write.position <= position).length;
    this.synced = unsynced.splice(0, count);
    for (const write of this.synced) write.endMs = this.simulation.now;
  }

  noted(node: NodeId, note: CommitVocabulary["Note"]): void {
    if (note.type === "decided") this.enter(node, note.tx, note.outcome);
  }

  output(node: NodeId, { tx, outcome }: Done): void {
    this.enter(node, tx, outcome);
  }

  started(node: NodeId): void {
    if (this.simulation.now > 0) this.fault(`restart ${node}`);
  }

  stopped(node: NodeId, kept: number): void {
    for (const [i, write] of (this.unsynced.get(node) ?? []).entries()) {
      write.endMs = this.simulation.now;
      if (i >= kept) write.result = "lost";
    }
    this.unsynced.delete(node);
    this.fault(`crash ${node}`);
  }

  acted(action: Action): void {
    if (action.type === "ask" || action.type === "crash" || action.type === "start") return;
    this.fault(action.type === "calm" ? "faults end" : actionText(action));
  }

  /**
   * Records that a node has entered a state. A node may report the same state in a note, an output and a disk record,
   * and these are merged into one entry.
   */
  private enter(node: NodeId, tx: TxId, state: StateName, write?: Write): void {
    const { entries } = this.of(tx);
    const same = entries.findLast((each): each is Entered => {
      return each.type === "entered" && each.node === node && each.state === state;
    });
    if (same !== undefined && same.write?.result !== "lost") {
      if (write === undefined) return;
      if (same.write === undefined && same.atMs === this.simulation.now) {
        same.write = write;
        return;
      }
    }
    entries.push({ type: "entered", ...this.stamp(), node, state, write });
  }

  /**
   * Called when a node sends a message. Marks the transaction's writes that were synced in this simulation step as
   * forced, because the message must have been waiting for that sync (kernel K4).
   */
  private force(tx: TxId): void {
    for (const write of this.synced) if (write.tx === tx) write.result = "forced";
  }

  private fault(text: string): void {
    this.faults.push({ type: "fault", ...this.stamp(), text });
  }

  private stamp(): Event {
    return { atMs: this.simulation.now, order: this.order++ };
  }

  private of(id: TxId): Transaction {
    const known = this.byId.get(id);
    if (known !== undefined) return known;
    const { coordinator } = parseTxId(id)!;
    const added = { id, coordinator, startMs: this.simulation.now, participants: [], entries: [] };
    this.byId.set(id, added);
    this.all.push(added);
    return added;
  }
}

export function transactionsOf({ observer }: Frame): Transactions {
  return observer as Transactions; // Safe: this display created the observer.
}

/** Picks the transaction to draw: the one that the run's violation mentions, or else the latest one. */
export function shownTransaction(frame: Frame): Transaction | undefined {
  const { all, byId } = transactionsOf(frame);
  const words = frame.at(Infinity).finding?.text.split(/[ ,]/) ?? [];
  const named = words.flatMap((word) => byId.get(word) ?? []);
  const hasBegun = ({ startMs }: Transaction): boolean => startMs <= frame.atMs;
  return named.find(hasBegun) ?? all.findLast(hasBegun);
}

/** Returns the nodes that have entered a state by `atMs`, except those whose record of it was lost in a crash. */
export function nodesIn({ entries }: Transaction, state: StateName, atMs: number): readonly NodeId[] {
  const nodes = entries.flatMap((each) => {
    if (each.type !== "entered" || each.state !== state || each.atMs > atMs) return [];
    return each.write?.result === "lost" && each.write.endMs <= atMs ? [] : [each.node];
  });
  return [...new Set(nodes)].toSorted();
}
