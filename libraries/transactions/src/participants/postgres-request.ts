import type pg from "pg";

/** A statement, or a statement and its parameters. */
export type Statement = string | readonly [text: string, values: readonly string[]];

/**
 * Several statements of ours in one request to PostgreSQL. Its result is their rows as text. A query of the driver
 * would build a result object for each statement, which costs more than the server needs to run most of them.
 *
 * The methods are the object's own properties, because a tracer may copy it with `...` to add a comment to its text.
 */
class PostgresRequest {
  /** The driver sets this member. */
  callback: ((error: unknown, rows?: unknown) => void) | undefined;
  /** Tracers read the statements from this member. */
  readonly text: string;
  readonly statements: readonly Statement[] | undefined;
  readonly rows: unknown[] = [];
  readonly submit = submit;
  readonly handleRowDescription = ignore;
  readonly handleCommandComplete = ignore;
  readonly handleEmptyQuery = ignore;
  readonly handleDataRow = handleDataRow;
  readonly handleError = handleError;
  readonly handleReadyForQuery = handleReadyForQuery;

  constructor(sql: string | readonly Statement[]) {
    this.statements = typeof sql === "string" ? undefined : sql;
    this.text =
      typeof sql === "string" ? sql : sql.map((each) => (typeof each === "string" ? each : each[0])).join("; ");
  }
}

/**
 * @param sql - A list is sent in the extended protocol. Unlike one text, it may include `COMMIT PREPARED` and
 *   parameters.
 */
export function postgresRequest(sql: string | readonly Statement[]): object {
  return new PostgresRequest(sql);
}

function submit(this: PostgresRequest, connection: pg.Connection): void {
  if (this.statements === undefined) return connection.query(this.text);
  connection.stream.cork();
  for (const statement of this.statements) {
    const [text, values] = typeof statement === "string" ? [statement, []] : statement;
    connection.parse({ name: "", text, types: [] }, true);
    connection.bind({ values: [...values] }, true);
    connection.execute({}, true);
  }
  connection.sync();
  connection.stream.uncork();
}

function handleDataRow(this: PostgresRequest, { fields }: { readonly fields: unknown }): void {
  this.rows.push(fields);
}

function handleError(this: PostgresRequest, error: Error): void {
  this.callback?.(error);
}

function handleReadyForQuery(this: PostgresRequest): void {
  this.callback?.(null, this.rows);
}

function ignore(): void {}
