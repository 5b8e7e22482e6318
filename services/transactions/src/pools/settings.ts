/** The session settings of a connection, which must also hold on the other connections that run its queries. */

export class Settings {
  /** The last statement for each setting, in the order of their execution. */
  private readonly statements = new Map<string, string>();

  record(name: string, sql: string): void {
    this.statements.delete(name);
    if (name === "ALL") this.statements.clear();
    else this.statements.set(name, sql);
  }

  /**
   * Sends the settings that another connection lacks.
   * @param applied - What that connection has received; it is updated.
   */
  async apply(
    applied: Map<string, string>,
    execute: (sql: string) => Promise<unknown>,
  ): Promise<void> {
    for (const [name, sql] of this.statements) {
      if (applied.get(name) === sql) continue;
      try {
        await execute(sql);
      } catch (error) {
        // An invalid setting fails once, as it does on its own connection.
        if (isRejected(error)) this.statements.delete(name);
        throw error;
      }
      applied.set(name, sql);
    }
  }
}

/** Whether the SQLSTATE is that of a wrong name or value. MariaDB has a general one for an unknown variable. */
function isRejected(error: unknown): boolean {
  const { code, sqlState = code } = Object(error) as Record<string, unknown>;
  return /^(22|42|HY)/.test(String(sqlState));
}
