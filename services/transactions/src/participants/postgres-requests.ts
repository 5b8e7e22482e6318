/**
 * Requests to PostgreSQL that carry several statements, so that our own statements need no round trips of their own. The
 * server skips the rest of a request after an error. So if a `BEGIN` fails, the statement behind it cannot commit alone.
 */

import pg from "pg";

/** The messages `Bind` and `Execute` for the unnamed statement, without parameters. */
const RUN = "B\0\0\0\x0c\0\0\0\0\0\0\0\0E\0\0\0\x09\0\0\0\0\0";

/** The members through which the driver drives a query, which its types omit. */
interface DriverQuery {
  readonly _result: { _types: unknown };
  submit(connection: pg.Connection): void;
  handleCommandComplete(message: unknown, connection: unknown): void;
  handleError(error: Error, connection: unknown): void;
  requiresPreparation(): boolean;
}

const DriverQuery = pg.Query as unknown as new (config: unknown, values: unknown, callback: Callback) => DriverQuery;

const USUAL = new Set(["text", "values", "name", "types", "callback"]);

export type QueryOptions = pg.QueryConfig & { readonly query_timeout?: number | undefined };

type Callback = (error: Error | null | undefined, result: never) => void;

/** One query of the application, behind statements of ours that return no rows. */
export class PrefixedQuery extends DriverQuery {
  /** The driver reads this option from the query object. */
  readonly query_timeout: unknown;
  private readonly prefix: readonly string[];
  /** The number of our statements that have yet to complete. */
  private ahead: number;
  private readonly onPrefixError: (error: Error) => void;

  constructor(
    prefix: readonly string[],
    config: QueryOptions,
    callback: Callback,
    onPrefixError: (error: Error) => void,
  ) {
    // The driver clones an options object in a slow way, so we avoid one where the usual options are all there is.
    const isUsual = Object.keys(config).every((name) => USUAL.has(name));
    super(isUsual ? config.text : config, config.values, callback);
    if (isUsual) Object.assign(this, { types: config.types })._result._types = config.types;
    this.query_timeout = config.query_timeout;
    this.prefix = prefix;
    this.ahead = prefix.length;
    this.onPrefixError = onPrefixError;
  }

  /** Only in the extended protocol does the server run our statements before it parses the application's. */
  override requiresPreparation(): boolean {
    return this.prefix.length > 0 || super.requiresPreparation();
  }

  override submit(connection: pg.Connection): void {
    if (this.prefix.length === 0) return super.submit(connection);
    connection.stream.cork();
    connection.stream.write(encode(this.prefix));
    super.submit(connection);
    connection.stream.uncork();
  }

  override handleCommandComplete(message: unknown, connection: unknown): void {
    if (this.ahead > 0) this.ahead--;
    else super.handleCommandComplete(message, connection);
  }

  override handleError(error: Error, connection: unknown): void {
    if (this.ahead > 0 && error instanceof pg.DatabaseError) this.onPrefixError(error);
    super.handleError(error, connection);
  }
}

/**
 * Runs statements of ours in one round trip, and ignores their rows.
 * @param tags - Receives the command tag of each statement that completes, so that the caller can tell which one failed.
 * @param isExtended - Uses the extended protocol, which allows statements that must not be part of a transaction.
 */
export function runBatch(
  client: pg.ClientBase,
  statements: readonly string[],
  tags: string[],
  isExtended = false,
): Promise<void> {
  return new Promise((resolve, reject) => {
    client.query(new Batch(statements, tags, isExtended, (error) => (error ? reject(error) : resolve())));
  });
}

class Batch implements pg.Submittable {
  /** The driver replaces this member if the connection has a `query_timeout`. */
  callback: (error?: Error) => void;
  /** Tracers read the statement from this member. */
  readonly text: string;
  private readonly extended: readonly string[] | undefined;
  private readonly tags: string[];

  constructor(statements: readonly string[], tags: string[], isExtended: boolean, callback: (error?: Error) => void) {
    this.text = statements.join("; ");
    this.extended = isExtended ? statements : undefined;
    this.tags = tags;
    this.callback = callback;
  }

  submit(connection: pg.Connection): void {
    if (this.extended === undefined) return connection.query(this.text);
    connection.stream.cork();
    connection.stream.write(encode(this.extended));
    connection.sync();
    connection.stream.uncork();
  }

  handleCommandComplete({ text }: { readonly text: string }): void {
    this.tags.push(text);
  }

  handleRowDescription(): void {}

  handleDataRow(): void {}

  handleError(error: Error): void {
    this.callback(error);
  }

  handleReadyForQuery(): void {
    this.callback();
  }
}

/** Encodes the messages that parse and run each statement. The driver would write three buffers for each. */
function encode(statements: readonly string[]): Buffer {
  let text = "";
  for (const sql of statements) {
    // Each character of `text` stands for one byte.
    const bytes = Buffer.byteLength(sql) === sql.length ? sql : Buffer.from(sql).toString("latin1");
    const size = bytes.length + 8;
    const length = String.fromCodePoint(size >>> 24, (size >>> 16) & 255, (size >>> 8) & 255, size & 255);
    // `Parse` has a type, a length, an empty name, the text, and the number of parameters.
    text += `P${length}\0${bytes}\0\0\0${RUN}`;
  }
  return Buffer.from(text, "latin1");
}
