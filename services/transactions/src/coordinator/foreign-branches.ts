/**
 * Handles the branches that other clusters' transactions have in this cluster's key spaces. Only a transaction's own
 * cluster knows its outcome, so our recovery must not end these branches. They are stored under a name prefix that
 * hides them from it.
 */

import type { Outcome, TxId } from "@quorate/commit";
import { type KeyPrepared, parseTxId } from "@quorate/commit/ledger";

import type { Keyspace, KeyWork } from "../participants/keyspace.ts";

const PREFIX = "foreign:";
/**
 * Key spaces tell repeated commit requests apart by an attempt number. For another cluster's branch it is always 1,
 * because the client sends the prepare only once.
 */
const ATTEMPT = "1";

/** Wraps a key space so that `inDoubt` lists only the branches of this cluster's transactions. */
export function withoutForeignBranches(keyspace: Keyspace): Keyspace {
  return {
    read: (range) => keyspace.read(range),
    prepare: (tx, attempt, work) => keyspace.prepare(tx, attempt, work),
    settle: (tx, outcome, attempt) => keyspace.settle(tx, outcome, attempt),
    inDoubt: async (ledger) => (await keyspace.inDoubt(ledger)).filter((tx) => !tx.startsWith(PREFIX)),
  };
}

export class ForeignBranches {
  private readonly keyspace: Keyspace;

  constructor(keyspace: Keyspace) {
    this.keyspace = keyspace;
  }

  prepare(tx: TxId, work: KeyWork): Promise<KeyPrepared> {
    return this.keyspace.prepare(PREFIX + tx, ATTEMPT, work);
  }

  /**
   * Commits or rolls back a foreign branch.
   * @throws Error if the branch may still be prepared
   */
  settle(tx: TxId, outcome: Outcome): Promise<void> {
    return this.keyspace.settle(PREFIX + tx, outcome, ATTEMPT);
  }

  /**
   * Lists the prepared transactions of `ledger`, or of all other clusters if it is undefined.
   * @throws Error if there is no quorum
   */
  async inDoubt(ledger: string | undefined): Promise<readonly TxId[]> {
    return (await this.keyspace.inDoubt(ledger ?? ""))
      .filter((name) => name.startsWith(PREFIX))
      .map((name) => name.slice(PREFIX.length))
      .filter((tx) => ledger === undefined || parseTxId(tx)?.ledger === ledger);
  }
}
