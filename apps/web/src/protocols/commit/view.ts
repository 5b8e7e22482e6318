/** What the page shows of a node that takes part in atomic commitment. */

import type { CommitNode, TxId } from "@quorate/commit";

import type { Frame, FrameNode } from "../../play/frame.ts";

/** The state of a transaction at one node. */
export type TxState =
  | "collecting votes"
  | "working"
  | "prepared"
  | "pre-committed"
  | "pre-aborted"
  | "committed"
  | "aborted";

export interface CommitView {
  /** The latest transactions, the oldest first. */
  readonly states: ReadonlyMap<TxId, TxState>;
  /** To detect changes. */
  readonly key: string;
}

/** More transactions than the page shows. */
const KEPT = 8;

const STATES: Readonly<Record<string, TxState>> = {
  working: "working",
  prepared: "prepared",
  preCommitted: "pre-committed",
  preAborted: "pre-aborted",
  committed: "committed",
  aborted: "aborted",
};

/** Returns `before` if nothing has changed. */
export function viewOf(
  { part }: { readonly part: CommitNode },
  before: CommitView | undefined,
): CommitView {
  const known = new Set([
    ...(before?.states.keys() ?? []),
    ...part.branches.keys(),
    ...part.polls.keys(),
  ]);
  const states = new Map<TxId, TxState>();
  for (const tx of [...known].slice(-KEPT)) {
    const ended = part.polls.has(tx) ? undefined : part.ended.fateOf(tx);
    const own = part.branches.get(tx)?.state ?? ended ?? "";
    const state = part.polls.has(tx) ? "collecting votes" : (STATES[own] ?? before?.states.get(tx));
    if (state !== undefined) states.set(tx, state);
  }
  const key = [...states].join(";");
  return before?.key === key ? before : { states, key };
}

const PENDING: ReadonlySet<TxState> = new Set(["prepared", "pre-committed", "pre-aborted"]);

/** The transaction for which a node has voted yes, and has no outcome. */
export function pendingAt({ states }: CommitView): TxId | undefined {
  return [...states].find(([, state]) => PENDING.has(state))?.[0];
}

/** The running nodes that wait for the outcome of a transaction. */
export function inDoubt({ running }: Frame<CommitView>): readonly FrameNode<CommitView>[] {
  return running.filter(({ view }) => pendingAt(view!) !== undefined);
}
