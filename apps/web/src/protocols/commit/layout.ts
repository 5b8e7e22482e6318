/**
 * Computes the vertical positions in a transaction's sequence diagram. Positions follow causality instead of time,
 * because a timeout lasts a hundred times longer than a write. An event lies below its node's earlier events, and a
 * message arrives below where it was sent. Faults and timeouts are horizontal rules across all lifelines, labelled with
 * their times.
 */

import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";
import type { MessageName, StateName } from "./names.ts";
import {
  type Entered,
  type Entry,
  type Fault,
  type Sent,
  type Transaction,
  transactionsOf,
  type Write,
} from "./transactions.ts";

export interface Arrow {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly name: MessageName;
  readonly sentMs: number;
  readonly y: number;
  endY: number;
  /** The fraction of its way that the message has covered, from 0 to 1. */
  readonly part: number;
  readonly isLost: boolean;
  /**
   * Whether the arrow gets a label. When a node sends the same message to several nodes at once, only the first arrow
   * does.
   */
  readonly isNamed: boolean;
  /** How often the message was sent. Retries share one arrow. */
  count: number;
}

export interface Box {
  readonly node: NodeId;
  readonly state: StateName;
  readonly y: number;
  readonly write: Write["result"] | "unsynced" | undefined;
}

export interface Rule {
  readonly y: number;
  readonly text: string;
  readonly isFault: boolean;
}

/** A segment of a lifeline that is drawn in one style. It ends where the next segment begins. */
export interface Stretch {
  readonly y: number;
  readonly look: "up" | "doubt" | "down";
}

/** The heights in pixels of a state's box, a message's label and a horizontal rule. */
const BOX = 18;
const LABEL = 15;

const RULE = 22;
/**
 * After a gap longer than this between two events, we assume that the second one is a timeout. The diagram marks it
 * with a horizontal line that shows the time.
 */
const SILENCE_MS = 120;

const IN_DOUBT: ReadonlySet<StateName> = new Set(["prepared", "pre-committed", "pre-aborted"]);

export class Layout {
  readonly arrows: Arrow[] = [];
  readonly boxes: Box[] = [];
  readonly rules: Rule[] = [];
  readonly lifelines: Map<NodeId, Stretch[]> = new Map();
  private readonly frame: Frame;
  private readonly transaction: Transaction;
  private readonly slope: number;
  /** For each node, the y coordinate at which its next event may begin. */
  private readonly cursors: Map<NodeId, number> = new Map();
  private readonly drawn: Map<Sent, Arrow> = new Map();
  /**
   * The arrows drawn since the last state change or fault, by sender, receiver and message name. A retry reuses one of
   * them.
   */
  private readonly recent: Map<string, Arrow> = new Map();
  private lastSent: Sent | undefined;
  private lastMs: number;

  /**
   * Lays out a transaction as far as it has got at the frame's time.
   * @param slope - The minimum number of pixels that an arrow descends.
   */
  constructor(frame: Frame, transaction: Transaction, slope: number) {
    this.slope = slope;
    this.frame = frame;
    this.transaction = transaction;
    this.lastMs = transaction.startMs;
    for (const { id } of frame.nodes) {
      this.cursors.set(id, 0);
      this.lifelines.set(id, []);
      this.stretch(id, 0, transaction.startMs);
    }
    for (const event of this.events()) this.add(event);
  }

  get height(): number {
    return Math.max(...this.cursors.values(), ...this.arrows.map(({ endY }) => endY));
  }

  /** Returns the transaction's entries up to the frame's time, merged in order with the faults since it began. */
  private events(): readonly (Entry | Fault)[] {
    const { frame, transaction } = this;
    const entries = transaction.entries.filter(({ atMs }) => atMs <= frame.atMs);
    const { faults } = transactionsOf(frame);
    const later = faults.filter(({ atMs }) => atMs >= transaction.startMs && atMs <= frame.atMs);
    return [...entries, ...later].toSorted((a, b) => a.order - b.order);
  }

  private add(event: Entry | Fault): void {
    if (event.type === "sent") return this.send(event);
    if (event.type === "entered") return this.enter(event);
    if (event.type === "fault") return this.fault(event);
    const arrow = this.drawn.get(event.sent);
    if (arrow === undefined) return;
    arrow.endY = Math.max(arrow.endY, this.cursors.get(arrow.to)!);
    this.cursors.set(arrow.to, arrow.endY);
    this.lastMs = event.atMs;
  }

  private send(sent: Sent): void {
    const { from, to, name, atMs } = sent;
    const key = [from, to, name].join();
    const same = this.recent.get(key);
    const way = this.wayOf(sent);
    if (same !== undefined && (way.part < 1 || same.isLost === way.isLost)) {
      same.count++;
      return;
    }
    this.pass(atMs);
    const last = this.lastSent;
    const isNamed = last?.from !== from || last.name !== name || last.atMs !== atMs;
    const y = this.cursors.get(from)! + (isNamed ? LABEL : 0);
    const arrow = { from, to, name, sentMs: atMs, y, endY: y + this.slope, isNamed, count: 1, ...way };
    this.cursors.set(from, y);
    this.arrows.push(arrow);
    this.drawn.set(sent, arrow);
    this.recent.set(key, arrow);
    this.lastSent = sent;
  }

  /**
   * Works out how far a message has got, and whether it is lost. It is lost if the network drops it, or if its receiver
   * is down.
   */
  private wayOf({ to, atMs, dueMs, isReceived }: Sent): Pick<Arrow, "part" | "isLost"> {
    const { frame } = this;
    if (dueMs === undefined) return { part: 1, isLost: true };
    if (frame.atMs < dueMs) return { part: (frame.atMs - atMs) / (dueMs - atMs), isLost: false };
    return { part: 1, isLost: !isReceived && !frame.node(to).isPaused };
  }

  private enter({ node, state, write, atMs }: Entered): void {
    this.pass(atMs);
    const y = this.cursors.get(node)! + 4;
    const isOpen = write !== undefined && write.endMs > this.frame.atMs;
    this.boxes.push({ node, state, y, write: isOpen ? "unsynced" : write?.result });
    this.cursors.set(node, y + BOX);
    this.stretch(node, y + BOX / 2, atMs);
    this.recent.clear();
  }

  /**
   * Draws a fault as a horizontal line. A fault after the transaction's last event is drawn only while some participant
   * is still in doubt.
   */
  private fault({ text, atMs }: Fault): void {
    const isOver = atMs > this.transaction.entries.at(-1)!.atMs;
    if (isOver && !this.frame.nodes.some(({ id }) => this.isInDoubt(id))) return;
    const y = this.rule(`${atMs} ms: ${text}`, true, atMs);
    for (const { id } of this.frame.nodes) this.stretch(id, y, atMs);
    this.recent.clear();
  }

  private pass(atMs: number): void {
    if (atMs > this.lastMs + SILENCE_MS) this.rule(`${atMs} ms`, false, atMs);
    this.lastMs = atMs;
  }

  private rule(text: string, isFault: boolean, atMs: number): number {
    // Extend the arrows of messages that are still in flight, so that they end below the new horizontal line.
    const crossing = [...this.drawn].flatMap(([{ dueMs = 0 }, arrow]) => (dueMs >= atMs ? [arrow] : []));
    for (const arrow of crossing) arrow.endY = arrow.y;
    const y = this.height + RULE / 2 + 2;
    for (const arrow of crossing) arrow.endY = y + RULE / 2;
    this.rules.push({ y, text, isFault });
    for (const node of this.cursors.keys()) this.cursors.set(node, y + RULE / 2 - 4);
    this.lastMs = atMs;
    return y;
  }

  private stretch(node: NodeId, y: number, atMs: number): void {
    const { view, isPaused } = this.frame.at(atMs).node(node);
    const look = view === undefined || isPaused ? "down" : this.isInDoubt(node) ? "doubt" : "up";
    const stretches = this.lifelines.get(node)!;
    if (stretches.at(-1)?.look !== look) stretches.push({ y, look });
  }

  /** Whether a participant has voted yes, and has no outcome in the diagram so far. */
  private isInDoubt(node: NodeId): boolean {
    const own = this.boxes.filter((box) => box.node === node && box.write !== "lost");
    return own.some(({ state }) => state === "prepared") && IN_DOUBT.has(own.at(-1)!.state);
  }
}
