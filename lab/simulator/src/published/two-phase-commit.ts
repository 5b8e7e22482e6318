/**
 * Two-phase commit as Gray and Lamport specify it (*Consensus on transaction commit*, TODS 31(1),
 * 2006, section 4 and the TLA+ module TwoPhase): a transaction manager and its resource managers,
 * with actions in any order.
 *
 * This is the published model with exactly the same states, for counting them. The
 * production protocol is in `protocols/commit`. Internal actions of the specification are timers
 * here, which are set while the action is enabled. Messages are never removed.
 */

import type { Context, NodeId, Process, VocabularyOf } from "@quorate/kernel";

import type { Model } from "../checker/index.ts";

type Message = { readonly type: "prepared" } | { readonly type: "commit" | "abort" };

type CommitVocabulary = VocabularyOf<{ Message: Message; Timer: "commit" | "abort" | "prepare" }>;
type Ctx = Context<CommitVocabulary>;

const MANAGER = "tm";

class TransactionManager implements Process<CommitVocabulary> {
  state: "init" | "committed" | "aborted" = "init";
  private readonly prepared: Set<NodeId> = new Set();
  private readonly resources: readonly NodeId[];

  constructor(resources: readonly NodeId[]) {
    this.resources = resources;
  }

  onStart(ctx: Ctx): void {
    ctx.setTimer("abort", 0);
  }

  /** The specification's action TMRcvPrepared: the manager notes that a resource manager has prepared. */
  onMessage(ctx: Ctx, from: NodeId): void {
    if (this.state !== "init") return;
    this.prepared.add(from);
    if (this.prepared.size === this.resources.length) ctx.setTimer("commit", 0);
  }

  /** The specification's actions TMCommit and TMAbort: the manager decides and tells all resource managers. */
  onTimer(ctx: Ctx, timer: CommitVocabulary["Timer"]): void {
    const commit = timer === "commit";
    this.state = commit ? "committed" : "aborted";
    ctx.cancelTimer(commit ? "abort" : "commit");
    for (const node of this.resources) ctx.send(node, { type: commit ? "commit" : "abort" });
  }
}

class ResourceManager implements Process<CommitVocabulary> {
  state: "working" | "prepared" | "committed" | "aborted" = "working";

  onStart(ctx: Ctx): void {
    ctx.setTimer("prepare", 0);
    ctx.setTimer("abort", 0);
  }

  /** The specification's actions RMRcvCommitMsg and RMRcvAbortMsg: a resource manager follows the decision. */
  onMessage(ctx: Ctx, _from: NodeId, message: Message): void {
    this.leaveWorking(ctx, message.type === "commit" ? "committed" : "aborted");
  }

  /** The specification's actions RMPrepare and RMChooseToAbort: a resource manager votes. */
  onTimer(ctx: Ctx, timer: CommitVocabulary["Timer"]): void {
    this.leaveWorking(ctx, timer === "prepare" ? "prepared" : "aborted");
    if (timer === "prepare") ctx.send(MANAGER, { type: "prepared" });
  }

  private leaveWorking(ctx: Ctx, state: "prepared" | "committed" | "aborted"): void {
    this.state = state;
    ctx.cancelTimer("prepare");
    ctx.cancelTimer("abort");
  }
}

type Manager = TransactionManager | ResourceManager;

/** The model with this many resource managers. */
export function twoPhaseCommit(resources: number): Model<CommitVocabulary, Manager> {
  const ids = Array.from({ length: resources }, (_, i) => `rm${i + 1}`);
  return {
    nodes: [MANAGER, ...ids],
    create: (node) => (node === MANAGER ? new TransactionManager(Object.freeze([...ids])) : new ResourceManager()),
    network: "persistent",
    symmetry: { nodes: ids, alike: ["resources"] },
    /** The invariant TCConsistent: no resource manager has committed while another has aborted. */
    always({ nodes }) {
      let [committed, aborted] = [false, false];
      for (const { id, process } of nodes) {
        if (id === MANAGER) continue;
        committed ||= process?.state === "committed";
        aborted ||= process?.state === "aborted";
      }
      return committed && aborted ? "TCConsistent" : undefined;
    },
    sometimes: {
      "all commit": ({ nodes }) => nodes.every(({ process }) => process?.state === "committed"),
      "all abort": ({ nodes }) => nodes.every(({ process }) => process?.state === "aborted"),
    },
  };
}
