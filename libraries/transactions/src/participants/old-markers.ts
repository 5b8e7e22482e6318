/**
 * Finds and removes a database's old marker rows. A row's primary key begins with its ledger and its transaction's
 * deadline (see names.ts in `@quorate/commit`). So each ledger's old rows form one range of keys, and the work is in
 * proportion to them, however many newer rows there are.
 */

import type { TxId } from "@quorate/commit";
import { branchId, LEDGER_LENGTH, txOfBranch } from "@quorate/commit/ledger";

export interface MarkerTable {
  readonly name: string;
  /** Returns the SQL for a string. */
  literal(text: string): string;
  rows(text: string): Promise<readonly Readonly<Record<string, unknown>>[]>;
  remove(branches: readonly string[]): Promise<unknown>;
}

/** The number of rows that one statement reads or removes. */
const BATCH = 1000;

export class OldMarkers {
  private readonly participant: string;
  private readonly table: MarkerTable;

  constructor(participant: string, table: MarkerTable) {
    this.participant = participant;
    this.table = table;
  }

  /** Returns some of the oldest transactions whose branches here have followed a decision to commit. */
  async oldestFollowing(ageMs: number): Promise<readonly TxId[]> {
    const { participant, table } = this;
    const condition = `state = 'follows' AND branch LIKE ${table.literal(branchId("q.%", participant))}`;
    const branches: string[] = [];
    for (const prefix of await this.prefixes()) {
      if (branches.length < BATCH)
        branches.push(...(await this.read(prefix, endOfOld(prefix, ageMs), condition, ageMs)));
    }
    return branches.flatMap((branch) => txOfBranch(branch, participant) ?? []);
  }

  /**
   * Removes the marker rows of `txs`, and old decisions. A sweep passes each list from {@link oldestFollowing}, and
   * finally an empty one. Until then, only the decisions up to the last of `txs` are removed, so that no row is read
   * again and again.
   */
  async forget(txs: readonly TxId[], ageMs: number): Promise<void> {
    const last = txs.toSorted().at(-1);
    if (last !== undefined) await this.table.remove(txs.map((tx) => branchId(tx, this.participant)));
    for (const prefix of await this.prefixes()) {
      const old = endOfOld(prefix, ageMs);
      const end = last !== undefined && last < old ? last : old;
      for (let after: string | undefined = prefix; after !== undefined;) {
        const branches = await this.read(after, end, "state <> 'follows'", ageMs);
        if (branches.length > 0) await this.table.remove(branches);
        after = branches[BATCH - 1];
      }
    }
  }

  /**
   * Returns the beginnings `q.LEDGER.` of the table's keys. It jumps from each ledger to the next. It leaves out the
   * shorter ids of an earlier release's clusters, because an operator may need their rows (see stranded-branches.ts).
   */
  private async prefixes(): Promise<readonly string[]> {
    const { table } = this;
    const prefixes: string[] = [];
    for (let after = "q."; ;) {
      const [row] = await table.rows(`SELECT min(branch) AS branch FROM ${table.name} WHERE branch > '${after}'`);
      const prefix = /^q\.\w+\./.exec(String(row?.["branch"]))?.[0];
      if (prefix === undefined) return prefixes;
      if (prefix.length === "q..".length + LEDGER_LENGTH) prefixes.push(prefix);
      after = `${prefix}~`;
    }
  }

  /** The row's age is checked by the database's clock too, so that a wrong clock of ours removes nothing early. */
  private async read(after: string, before: string, condition: string, ageMs: number): Promise<readonly string[]> {
    const { table } = this;
    const rows = await table.rows(`SELECT branch FROM ${table.name}
      WHERE branch > ${table.literal(after)} AND branch < ${table.literal(before)} AND ${condition}
      AND at < current_timestamp - INTERVAL '${Math.floor(ageMs / 1000)}' SECOND ORDER BY branch LIMIT ${BATCH}`);
    return rows.map((row) => String(row["branch"]));
  }
}

/** Returns a key that sorts after those of the ledger's transactions whose deadline is older than `ageMs`. */
function endOfOld(prefix: string, ageMs: number): string {
  return prefix + Math.max(0, Date.now() - ageMs).toString(36);
}
