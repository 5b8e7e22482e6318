/** What the page shows of a node of Raft, Multi-Paxos or Zab. */

import type { Configuration, Entry, ObservedLog, OrderedLog } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import type { Frame, FrameNode } from "../../play/frame.ts";

interface Item {
  readonly index: number;
  readonly text: string;
  /** Its term. */
  readonly sub: number;
}

export interface LogView {
  readonly role: "leader" | "candidate" | "follower" | "learner";
  readonly term: number;
  readonly leader: NodeId | undefined;
  readonly commitIndex: number;
  readonly lastIndex: number;
  /** The members that this node knows. It only changes with the log. */
  readonly configuration: Configuration;
  /** The latest entries, each with its term. */
  readonly items: readonly Item[];
  /** To detect changes. */
  readonly last: Entry | undefined;
}

/** More entries than the page shows. */
const ENTRIES = 12;
export type AnyLog = OrderedLog<never> & ObservedLog;

/** Returns `before` if nothing has changed. */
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

/** Undefined for an entry that is compacted, or that the disk has lost. */
function entryAt({ log, damaged }: AnyLog, index: number): Entry | undefined {
  const isKnown = index > log.base.index && log.termAt(index) !== undefined;
  return isKnown && damaged?.has(index) !== true ? log.at(index) : undefined;
}

function entryText(entry: Entry | undefined): string {
  if (entry === undefined) return "lost";
  const { kind, data } = entry;
  if (kind === "command") return String.fromCharCode(...data);
  if (kind === "configuration") return "voters";
  return kind === "noop" ? "no-op" : kind;
}

/** The leader of the latest term. An isolated leader of an earlier one may not know of it yet. */
export function leaderOf(frame: Frame<LogView>): FrameNode<LogView> | undefined {
  return frame.running
    .filter(({ view }) => view!.role === "leader")
    .toSorted((a, b) => b.view!.term - a.view!.term)[0];
}
