/** What the page shows of a node of Raft, Multi-Paxos or Zab. */

import type { Configuration, Entry, ObservedLog, OrderedLog } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import type { Frame, FrameNode } from "../../play/frame.ts";

interface Item {
  readonly index: number;
  readonly text: string;
  /** The entry's term. */
  readonly sub: number;
}

export interface LogView {
  readonly role: "leader" | "candidate" | "follower" | "learner";
  readonly term: number;
  readonly leader: NodeId | undefined;
  readonly commitIndex: number;
  readonly lastIndex: number;
  /**
   * The cluster's membership as this node knows it. Membership changes only together with the log, so `viewOf` ignores
   * this field when it checks for changes.
   */
  readonly configuration: Configuration;
  /** The latest entries, each with its term. */
  readonly items: readonly Item[];
  /** The last log entry, kept only so that `viewOf` can detect when it is replaced. */
  readonly last: Entry | undefined;
}

/** How many of a node's latest log entries are recorded for display. This is more than any picture shows. */
const ENTRIES = 12;
export type AnyLog = OrderedLog<never> & ObservedLog;

/** Extracts what the page shows of a node. Returns the previous result, `before`, if nothing has changed. */
export function viewOf(process: AnyLog, before: LogView | undefined): LogView {
  const { role, term, leader, commitIndex, configuration, log } = process;
  const { lastIndex } = log;
  const last = entryAt(process, lastIndex);
  const isSame =
    before?.role === role &&
    before.term === term &&
    before.leader === leader &&
    before.commitIndex === commitIndex &&
    before.lastIndex === lastIndex &&
    before.last === last;
  if (isSame) return before;
  const items: Item[] = [];
  const first = Math.max(log.base.index, lastIndex - ENTRIES) + 1;
  for (let index = first; index <= lastIndex; index++) {
    const entryTerm = log.termAt(index);
    if (entryTerm === undefined) continue;
    items.push({ index, text: entryText(entryAt(process, index)), sub: entryTerm });
  }
  return { role, term, leader, commitIndex, lastIndex, configuration, items, last };
}

/** Returns the log entry at `index`, or undefined if it was compacted or the disk has lost it. */
function entryAt({ log, damaged }: AnyLog, index: number): Entry | undefined {
  const isKnown = index > log.base.index && log.termAt(index) !== undefined;
  return isKnown && damaged?.has(index) !== true ? log.at(index) : undefined;
}

/** Describes a client's write: by its caption if it has one, such as "pizza", and otherwise as in `k2=17`. */
export function commandText(data: Uint8Array): string {
  return String.fromCharCode(...data).replace(/^\S+ /, "");
}

/** Describes the entries that a message carries, briefly enough for a label. */
export function entriesText(entries: readonly Entry[]): string {
  const writes = entries.filter(({ kind }) => kind === "command");
  if (writes.length === 1) return entryText(writes[0]);
  return entries.length === 1 ? entryText(entries[0]) : `${entries.length} entries`;
}

function entryText(entry: Entry | undefined): string {
  if (entry === undefined) return "lost";
  const { kind, data } = entry;
  if (kind === "command") return commandText(data);
  if (kind === "configuration") return "voters";
  return kind === "noop" ? "no-op" : kind;
}

/**
 * Returns the running leader with the highest term. There can be several leaders, because an isolated one may not know
 * of the newer term yet.
 */
export function leaderOf(frame: Frame<LogView>): FrameNode<LogView> | undefined {
  return frame.running.filter(({ view }) => view!.role === "leader").toSorted((a, b) => b.view!.term - a.view!.term)[0];
}
