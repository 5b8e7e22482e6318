/**
 * A `pg` client for ORMs. A query that is made inside `Transactions.run` goes to that transaction's branch in the
 * database.
 */

import { EventEmitter } from "node:events";

import pg from "pg";

import { inCallerContext } from "@quorate/calls";

import type { DistributedTransaction } from "../client/transaction.ts";
import type { PostgresBranch } from "../participants/postgres-branch.ts";
import type { QueryOptions } from "../participants/postgres-requests.ts";
import type { Borrower } from "./borrower.ts";
import type { Database } from "./database.ts";
import { Session } from "./session.ts";
import { type Change, classify, postgresChange, type Statement, withoutTransaction } from "./statements.ts";

/**
 * Where a client sends queries that are made outside `Transactions.run`: to its own socket, to a borrowed client, or
 * nowhere. The last case is for the clients that a pool hands out inside `run`, which serve only that transaction.
 */
export type Outside =
  | { readonly type: "socket" }
  | { readonly type: "borrowed"; readonly borrower: Borrower<pg.PoolClient> }
  | { readonly type: "nowhere" };

type Callback = (error: unknown, result?: unknown) => void;
type Options = pg.QueryConfig & { readonly callback?: Callback };

/** A cursor, a stream or another object that speaks the protocol itself. The driver's types omit these members. */
interface Submittable extends pg.Submittable {
  readonly text?: string;
  readonly cursor?: { readonly text: string };
  callback?: Callback | undefined;
  handleError(error: unknown, connection: pg.Connection): void;
  handleReadyForQuery(connection: pg.Connection): void;
}

/** Settings that the driver sends at the login. */
const LOGIN_SETTINGS = ["statement_timeout", "lock_timeout", "idle_in_transaction_session_timeout", "application_name"];

export class RoutedClient extends pg.Client {
  readonly session: Session;
  /** Whether the pool is calling its hooks for this client. They do not await their queries. */
  isInHook = false;
  private readonly place: Database;
  private readonly outside: Outside;
  private readonly config: pg.ClientConfig;

  constructor(database: Database, config: pg.ClientConfig, outside: Outside) {
    super(config);
    this.place = database;
    this.outside = outside;
    this.config = config;
    // A branch logs in with the participant's URL, so it already has the settings from there.
    const common = loginSettings(new pg.Client(database.transactions.addressOf(database.name)!.url));
    this.session = new Session(
      database,
      loginSettings(this).filter(({ sql }) => !common.some((each) => each.sql === sql)),
    );
    // A pool calls `ref` and `unref`, which would wait for a socket that this client never opens. The driver's types
    // omit both.
    if (outside.type !== "socket") Object.assign(this, { ref() {}, unref() {} });
  }

  /**
   * Returns a new client for a transaction, which inherits this one's options. The driver's constructor would cost more
   * than the rest of a small transaction, mostly for a socket that is never used.
   */
  copyFor(owner: DistributedTransaction): RoutedClient {
    const client: RoutedClient = Object.create(this);
    Reflect.apply(EventEmitter, client, []);
    const session = new Session(this.place, this.session.settings.login, owner);
    return Object.assign(client, { session, _types: new pg.TypeOverrides(this.config.types) });
  }

  // The driver's overloads of these three methods cannot be inherited, so they return `never`.
  override connect(callback?: unknown): never {
    if (this.outside.type === "socket") return super.connect(callback as never) as never;
    return deliver(Promise.resolve(this), callback);
  }

  override end(callback?: unknown): never {
    const { outside, session } = this;
    const reset = session.reset();
    if (outside.type === "socket") return super.end(callback as never) as never;
    return deliver(outside.type === "borrowed" ? outside.borrower.end() : Promise.resolve(reset), callback);
  }

  override query(...args: unknown[]): never {
    const [first, second] = args;
    // The arguments are not validated here, because the driver rejects wrong ones.
    const query = (typeof first === "string" ? { text: first } : first) as Options | Submittable;
    const text = query.text ?? (query as Submittable).cursor?.text ?? "";
    const { outside, session } = this;
    const isInTransaction =
      outside.type === "borrowed" ? outside.borrower.isInTransaction : /[TE]/.test(this.getTransactionStatus() ?? "");
    const values: unknown[] | undefined = Array.isArray(second) ? second : (query as Options).values;
    const inner = withoutTransaction(text);
    const statement = classify("postgres", inner, values);
    const tx = session.route(statement, isInTransaction);
    const callback = (args.find((each) => typeof each === "function") ?? query.callback) as Callback | undefined;
    const isPlain = statement.type === "query" && statement.steps.length === 0;
    if (tx === undefined && outside.type === "socket" && (isPlain || "submit" in query)) {
      return super.query(...(args as [string])) as never;
    }
    if ("submit" in query) return this.submit(tx, statement, Object.assign(query, { callback })) as never;
    const types: pg.CustomTypesConfig = { getTypeParser: (oid, format) => this.getTypeParser(oid, format) };
    const options = Object.assign({ types }, query, {
      text: tx === undefined ? text : inner,
      values: values!,
      callback: undefined,
    });
    if (tx !== undefined) return deliver(this.inBranch(tx, statement, options), callback);
    if (outside.type !== "socket")
      return deliver(
        this.borrow(statement, (client) => client.query(options)),
        callback,
      );
    return deliver(session.noteOutside(statement, super.query(options)), callback);
  }

  private inBranch(tx: DistributedTransaction, statement: Statement, options: QueryOptions): Promise<unknown> {
    // The branch's connection does not have this option of the pool, so it is passed with each query.
    const timeoutMs = options.query_timeout || this.config.query_timeout;
    const send = (branch: PostgresBranch) =>
      !timeoutMs
        ? branch.send(options)
        : branch.send({ ...options, query_timeout: timeoutMs }).catch(async (error: unknown) => {
            // When `query_timeout` expires, the driver stops waiting but the statement keeps running. Cancel it, because
            // it would block the branch's only connection.
            if (error instanceof Error && error.message === "Query read timeout") await branch.cancel();
            throw error;
          });
    const result = this.session.run(tx, statement, send, emptyResult);
    // The failure of a hook's query fails the run, because the connection may now lack a setting.
    if (this.isInHook) result.catch((error: unknown) => tx.sharedBranch(this.place.name, "postgres").fail(error));
    return result;
  }

  private submit(tx: DistributedTransaction | undefined, statement: Statement, query: Submittable): Submittable {
    let [isSubmitted, hasEnded] = [false, false];
    const send = async (submit: () => unknown): Promise<void> => {
      const end = endOf(query);
      await submit();
      isSubmitted = true;
      await end;
      hasEnded = true;
    };
    const checked: Statement = statement.type === "query" ? statement : { type: "unsupported" };
    const sql = checked.type === "query" ? checked.sql : "";
    const result =
      tx === undefined
        ? this.borrow(statement, (client) => send(() => void client.query(query)))
        : this.session.run(
            tx,
            checked,
            (branch: PostgresBranch) => send(() => branch.submit(query, sql)),
            () => {},
          );
    result.catch((error: unknown) => {
      if (!isSubmitted) query.handleError(error, this.connection);
      // A deferred constraint has failed after the stream's end, when nobody listens to it any more.
      else if (hasEnded) tx?.sharedBranch(this.place.name, "postgres").fail(error);
    });
    return query;
  }

  private borrow<Result>(statement: Statement, send: (client: pg.PoolClient) => Promise<Result>): Promise<Result> {
    // The cast is safe, because only a client that borrows connections gets here. The other clients without a socket
    // send all their statements to the transaction that owns them.
    const { borrower } = this.outside as Extract<Outside, { type: "borrowed" }>;
    return borrower.run(statement, this.session, send);
  }
}

/** Returns the promise, or passes its result to the callback in the context of the caller. */
export function deliver(result: Promise<unknown>, callback: unknown): never {
  if (typeof callback !== "function") return result as never;
  const done = inCallerContext(callback as Callback);
  // Call back through `nextTick`, so that an exception in the callback is uncaught, as it is with the driver.
  result.then(
    (value) => process.nextTick(done, null, value),
    (error: unknown) => process.nextTick(done, error),
  );
  return undefined as never;
}

function emptyResult(command: string): pg.QueryResult {
  return { command, rowCount: null, oid: 0, rows: [], fields: [] };
}

/** Returns a promise that settles when the driver has finished delivering a cursor's or stream's results. */
function endOf(query: Submittable): Promise<void> {
  const onReady = query.handleReadyForQuery.bind(query);
  const onError = query.handleError.bind(query);
  const end = new Promise<void>((resolve, reject) => {
    query.handleReadyForQuery = (connection) => {
      resolve();
      onReady(connection);
    };
    query.handleError = (error, connection) => {
      reject(error);
      onError(error, connection);
    };
  });
  // Avoid an unhandled rejection: if the branch refuses the query, nothing else awaits this promise.
  end.catch(() => {});
  return end;
}

/** Returns the settings that a client makes at its login, such as `options: "-c search_path=shop"`. */
function loginSettings(client: pg.Client): readonly Change[] {
  // The driver's types omit the member in which it has merged the options, the URL and the environment.
  const all = Reflect.get(client, "connectionParameters") as Record<string, string | undefined>;
  const flags = (all["options"] ?? "").matchAll(/(?:-c\s*|--)([\w.-]+)=((?:\\.|\S)*)/g);
  return [
    ...Array.from(flags, ([, name, value]) =>
      postgresChange(name!.replaceAll("-", "_"), value!.replace(/\\(.)/g, "$1")),
    ),
    ...LOGIN_SETTINGS.flatMap((name) => (all[name] ? postgresChange(name, `${all[name] as string | number}`) : [])),
  ];
}
