/**
 * In PostgreSQL, `SET LOCAL` lasts until the end of the real transaction, which inside `Transactions.run` is the whole
 * branch. A role or a tenant would then leak into later queries. So we note such settings, and undo them when the
 * application's own transaction ends.
 */

/**
 * The settings that Quorate itself changes when a branch begins. Undoing a `SET LOCAL` of one of them must restore that
 * value, and not the server's default.
 */
const BRANCH_LIMITS = new Set(["lock_timeout", "idle_in_transaction_session_timeout"]);

export class LocalSettings {
  /** For each setting, the SQL of the value to restore. */
  private readonly earlier = new Map<string, string>();

  get isEmpty(): boolean {
    return this.earlier.size === 0;
  }

  /** The statements that undo the settings. */
  get resets(): readonly string[] {
    return Array.from(this.earlier, ([name, value]) => `SET LOCAL ${name.replace(/\w+/g, '"$&"')} TO ${value}`);
  }

  /** Notes the settings that the next statement will change. */
  async add(
    names: readonly string[],
    execute: (sql: string) => Promise<readonly Record<string, unknown>[]>,
  ): Promise<void> {
    for (const name of names) {
      if (this.earlier.has(name)) continue;
      // Unlike a `SELECT`, `SHOW` does not take the transaction's snapshot.
      const [row] = BRANCH_LIMITS.has(name) ? await execute(`SHOW ${name}`) : [];
      // The server shows a duration such as `5s`, which needs no escaping. Importing `pg` for its `escapeLiteral` would
      // break applications that do not have that optional driver.
      this.earlier.set(name, row === undefined ? "DEFAULT" : `'${String(row[name])}'`);
    }
  }
}
