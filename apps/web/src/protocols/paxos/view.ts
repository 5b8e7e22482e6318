/** What the page shows of a node of Multi-Paxos: the state of its acceptor, and the phase of its proposer. */

import { type Ballot, isHigher, type MultiPaxos, sizesAmong } from "@quorate/consensus/paxos";

import type { Frame, FrameNode } from "../../play/frame.ts";
import { type AnyLog, type LogView, viewOf } from "../log/view.ts";

export interface PaxosView extends LogView {
  readonly promised: Ballot;
  /** For each entry in `items`, the ballot in which it was accepted. */
  readonly accepted: readonly Ballot[];
  /** Whether the node's proposer is in phase 1. Its ballot is then `promised`. */
  readonly isPreparing: boolean;
  /** The number of acceptors that each phase needs. */
  readonly quorums: ReturnType<typeof sizesAmong>;
}

/** Extracts what the page shows of a node. Returns the previous result, `before`, if nothing has changed. */
export function paxosView(paxos: MultiPaxos, before: PaxosView | undefined): PaxosView {
  const { promised, log, isPreparing } = paxos;
  const ballotsOf = ({ items }: LogView) => items.map(({ index }) => log.ballotAt(index)!);
  const isSame =
    viewOf(paxos as unknown as AnyLog, before) === before &&
    before.promised === promised &&
    before.isPreparing === isPreparing &&
    ballotsOf(before).every((ballot, i) => ballot === before.accepted[i]);
  if (isSame) return before;
  const view = viewOf(paxos as unknown as AnyLog, undefined);
  const quorums = sizesAmong(view.configuration.voters.length, paxos.quorums);
  return { ...view, promised, accepted: ballotsOf(view), isPreparing, quorums };
}

/** The running nodes in phase 1 or 2, the one with the highest ballot first. */
export function proposersOf(frame: Frame<PaxosView>): readonly FrameNode<PaxosView>[] {
  return frame.running
    .filter(({ view }) => view!.isPreparing || view!.role === "leader")
    .toSorted((a, b) => (isHigher(a.view!.promised, b.view!.promised) ? -1 : 1));
}
