/**
 * The session settings that the application has made on a connection. They are replayed on the real connections that
 * run its queries.
 */

import { type Level, levelIn } from "./statements.ts";

export class Settings {
  /** The connection's default isolation level, if one of the settings has changed it. */
  level: Level | undefined;
  /** The last statement for each setting, in the order of their execution. */
  private readonly statements = new Map<string, string>();

  record(name: string, sql: string): void {
    this.statements.delete(name);
    if (name === "ALL") this.statements.clear();
    else this.statements.set(name, sql);
    const isolation = [...this.statements.values()].findLast((each) => /isolation/i.test(each));
    this.level = levelIn(isolation ?? "");
  }

  /**
   * Sends the settings that another connection lacks.
   * @param applied - What that connection has received; it is updated.
   */
  async apply(applied: Map<string, string>, execute: (sql: string) => Promise<unknown>): Promise<void> {
    for (const [name, sql] of this.statements) {
      if (applied.get(name) === sql) continue;
      try {
        await execute(sql);
      } catch (error) {
        // Forget an invalid setting, so that it fails only once, as it would on an ordinary connection.
        if (isRejected(error)) this.statements.delete(name);
        throw error;
      }
      applied.set(name, sql);
    }
  }
}

/**
 * Whether an error's SQLSTATE means a wrong name or value. The general class `HY` counts because MariaDB uses it for an
 * unknown variable.
 */
function isRejected(error: unknown): boolean {
  const { code, sqlState = code } = Object(error) as Record<string, unknown>;
  return /^(22|42|HY)/.test(String(sqlState));
}
