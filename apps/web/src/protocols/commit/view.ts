/** What the page shows of a node in a commit protocol: its unfinished transactions. */

import { type Branch, type CommitNode, type PendingState, type States, type TxId } from "@quorate/commit";
import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";

/** A transaction about which a participant is in doubt: it has voted yes, but does not know the outcome. */
export interface Doubt extends Pick<Branch, "participants"> {
  readonly tx: TxId;
  readonly state: PendingState;
}

export interface CommitView {
  /** The undecided transactions that the node coordinates. */
  readonly undecided: readonly TxId[];
  readonly doubts: readonly Doubt[];
  /** A summary of `undecided` and `doubts` as text. */
  readonly text: string;
}

/** Extracts what the page shows of a node. Returns the previous result, `before`, if nothing has changed. */
export function viewOf({ tallies, branches }: CommitNode, before: CommitView | undefined): CommitView {
  const undecided = [...tallies.keys()];
  const doubts = [...branches].flatMap(([tx, { state, participants }]) => {
    const isPending = state === "prepared" || state === "preCommitted" || state === "preAborted";
    return isPending ? [{ tx, state, participants }] : [];
  });
  const words = [...undecided.map((tx) => `coordinates ${tx}`), ...doubts.map(({ tx, state }) => `${state} ${tx}`)];
  const text = words.join(", ") || "idle";
  return before?.text === text ? before : { undecided, doubts, text };
}

/**
 * Returns the states of the participants that `node` can reach. Returns `undefined` if one of them is not in doubt,
 * because `node` can then learn the outcome from it.
 */
export function reachedStates(frame: Frame<CommitView>, node: NodeId, { tx, participants }: Doubt): States | undefined {
  const states = new Map<NodeId, PendingState>();
  for (const { id, view } of frame.reachedBy(node)) {
    if (!participants.includes(id)) continue;
    const state = view!.doubts.find((doubt) => doubt.tx === tx)?.state;
    if (state === undefined) return undefined;
    states.set(id, state);
  }
  return states;
}
