/** The `afterCommit` hooks of one attempt. A rollback to a savepoint drops the hooks that were registered since. */

import { QuorateError } from "@quorate/calls";

/** Captures whether a statement sets a savepoint or returns to one, and the savepoint's name. */
const SAVEPOINT = /^\s*(?:(SAVEPOINT)|ROLLBACK TO(?: SAVEPOINT)?) ["`]?([^\s"`;]+)/i;

export class Hooks {
  readonly calls: (() => unknown)[] = [];
  private readonly savepoints: { database: string; name: string; hooks: number; statement: number }[] = [];
  private statements = 0;
  /** The number of each database's last statement. */
  private readonly latest = new Map<string, number>();
  private isAmbiguous = false;

  /** Notes a statement that has succeeded. */
  onStatement(database: string, sql: string): void {
    const { calls, savepoints, latest } = this;
    latest.set(database, ++this.statements);
    const [, isNew, name] = SAVEPOINT.exec(sql) ?? [];
    if (name === undefined) return;
    if (isNew) return void savepoints.push({ database, name, hooks: calls.length, statement: this.statements });
    const target = savepoints.findLast((each) => each.database === database && each.name === name);
    if (target === undefined || target.hooks >= calls.length) return;
    calls.length = target.hooks;
    // What another database has done meanwhile is not undone, and the hook may be about that.
    this.isAmbiguous ||= [...latest].some(([other, statement]) => other !== database && statement > target.statement);
  }

  /** @throws QuorateError if a hook was dropped that may belong to work which would commit */
  check(): void {
    if (!this.isAmbiguous) return;
    const reason =
      "nothing was committed: afterCommit was called within a savepoint that was rolled back, while another database was used; call it after the nested transaction has ended";
    throw new QuorateError("aborted", reason);
  }
}
