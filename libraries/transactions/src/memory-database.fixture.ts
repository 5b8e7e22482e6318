/** A database in memory, for tests that need one only to decide transactions. */

import type { Outcome, TxId } from "@quorate/commit";
import { type Marker, parseBranchId } from "@quorate/commit/ledger";

import type { Branch } from "./participants/participant.ts";

export class MemoryDatabase {
  readonly type = "postgres";
  /** The marker rows, each with the outcome that it records. */
  readonly outcomes = new Map<TxId, Outcome>();
  /** Is called before a commit, which waits for it. If it resolves to false, the commit is lost on its way. */
  beforeCommit: () => unknown = () => {};
  /** Whether the answers to commits are lost. */
  losesAnswers = false;

  begin = async (tx: TxId): Promise<Branch> => ({
    prepare: () => Promise.reject(new Error("it can only decide")),
    commit: async (markers) => {
      if ((await this.beforeCommit()) === false) return "unknown";
      this.commit(tx, markers);
      return this.losesAnswers ? "unknown" : "committed";
    },
    settle: async () => {},
    abandon: () => {},
  });

  commit(tx: TxId, markers: readonly string[]): void {
    if (this.outcomes.has(tx)) throw new Error("a transaction of this name has already committed or aborted");
    for (const name of [tx, ...markers.map((each) => parseBranchId(each)!.tx)]) this.outcomes.set(name, "committed");
  }

  decide = async (tx: TxId): Promise<Outcome> => {
    return this.outcomes.getOrInsert(tx, "aborted");
  };

  committed = async (txs: readonly TxId[]) => new Set(txs.filter((tx) => this.outcomes.get(tx) === "committed"));
  isRefused = async (tx: TxId) => this.outcomes.get(tx) === "aborted";
  latestMarkers = async (): Promise<readonly Marker[]> =>
    Array.from(await this.committed([...this.outcomes.keys()]), (tx) => ({ tx, isDecision: true }));
  forget = async (txs: readonly TxId[]) => txs.forEach((tx) => this.outcomes.delete(tx));
  inDoubt = async () => [];
  markers = async () => [];
  settle = async () => {};
}
