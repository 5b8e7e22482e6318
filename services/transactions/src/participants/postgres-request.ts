import type pg from "pg";

/**
 * Several statements of ours in one request to PostgreSQL. Its result is their rows as text. A query of the driver would build
 * a result object for each statement, which costs more than the server needs to run most of them.
 */
export class PostgresRequest {
  /** The driver sets this member. */
  callback: ((error: unknown, rows?: unknown) => void) | undefined;
  /** Tracers read the statements from this member. */
  readonly text: string;
  private readonly sql: string | readonly string[];
  private readonly rows: unknown[] = [];

  /** @param sql - A list is sent in the extended protocol. Unlike one text, it may include `COMMIT PREPARED`. */
  constructor(sql: string | readonly string[]) {
    this.sql = sql;
    this.text = typeof sql === "string" ? sql : sql.join("; ");
  }

  submit(connection: pg.Connection): void {
    if (typeof this.sql === "string") return connection.query(this.sql);
    connection.stream.cork();
    for (const text of this.sql) {
      connection.parse({ name: "", text, types: [] }, true);
      connection.bind({}, true);
      connection.execute({}, true);
    }
    connection.sync();
    connection.stream.uncork();
  }

  handleRowDescription(): void {}

  handleDataRow({ fields }: { readonly fields: unknown }): void {
    this.rows.push(fields);
  }

  handleCommandComplete(): void {}

  handleEmptyQuery(): void {}

  handleError(error: Error): void {
    this.callback?.(error);
  }

  handleReadyForQuery(): void {
    this.callback?.(null, this.rows);
  }
}
