/** The two kinds of `pg` clients that our pools hand out: real ones outside `Transactions.run`, and virtual ones inside. */

import { isError } from "@quorate/kernel";
import { EventEmitter } from "node:events";

import pg from "pg";

import { inCallerContext } from "@quorate/calls";

import type { DistributedTransaction } from "../client/transaction.ts";
import { isRole } from "../participants/database-branch.ts";
import { ParticipantError } from "../participants/participant.ts";
import { usePgPassword } from "../participants/passwords.ts";
import type { PostgresBranch } from "../participants/postgres-branch.ts";
import type { QueryOptions } from "../participants/postgres-requests.ts";
import type { Database } from "./database.ts";
import { refusalOfReal, Session } from "./session.ts";
import {
  type Change,
  classify,
  postgresChange,
  splitAtControl,
  type Statement,
  withoutTransaction,
} from "./statements.ts";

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

const LOGIN_ROLE =
  "a role in the pool's options cannot be kept within run(), because RESET ROLE would return to the participant's: send SET ROLE from the pool's connect hook instead";

/** An ordinary client, except that it refuses the queries of a run. */
export class RealClient extends pg.Client {
  private readonly place: Database;

  constructor(database: Database, config: pg.ClientConfig) {
    super(config);
    this.place = database;
    usePgPassword(this, database.newPassword);
  }

  // The driver's overloads cannot be inherited, so the methods in this file return `never`.
  override query(...args: unknown[]): never {
    const refusal = refusalOfReal(this.place, /[TE]/.test(this.getTransactionStatus() ?? ""));
    if (refusal === undefined) return super.query(...(args as [string])) as never;
    if ("submit" in Object(args[0])) throw refusal;
    return deliver(Promise.reject(refusal), callbackIn(args));
  }
}

/** A client without a socket, whose queries go to its transaction's branch. */
export class VirtualClient extends pg.Client {
  declare readonly session: Session;
  /** The texts of the named statements, which a later query may leave out. */
  declare private readonly named: Map<string | undefined, string>;
  private readonly place: Database;
  private readonly config: pg.ClientConfig;
  /** The settings from the client's options. */
  private readonly login: readonly Change[];

  /** Creates a template, which is of use only through {@link copyFor}. */
  constructor(database: Database, config: pg.ClientConfig) {
    super(config);
    this.place = database;
    this.config = config;
    // A branch logs in with the participant's URL, so it already has the settings from there.
    const common = loginSettings(new pg.Client(database.transactions.addressOf(database.name)!.url));
    this.login = loginSettings(this).filter(({ sql }) => !common.some((each) => each.sql === sql));
    if (this.login.some(isRole)) {
      throw new ParticipantError(database.name, LOGIN_ROLE);
    }
  }

  /**
   * Returns a new client for a transaction, which inherits this one's options. The driver's constructor would cost more
   * than the rest of a small transaction, mostly for a socket that is never used.
   */
  copyFor(tx: DistributedTransaction): VirtualClient {
    const client: VirtualClient = Object.create(this);
    Reflect.apply(EventEmitter, client, []);
    const session = new Session(this.place, this.login, tx);
    return Object.assign(client, { session, named: new Map(), _types: new pg.TypeOverrides(this.config.types) });
  }

  override connect(callback?: unknown): never {
    return deliver(Promise.resolve(this), callback);
  }

  override end(callback?: unknown): never {
    return deliver(Promise.resolve(this.session.reset()), callback);
  }

  override query(...args: unknown[]): never {
    const [first, second] = args;
    // The arguments are not validated here, because the driver rejects wrong ones.
    const query = (typeof first === "string" ? { text: first } : first) as Options | Submittable;
    const { name } = query as Options;
    const whole = query.text ?? (query as Submittable).cursor?.text ?? this.named.get(name) ?? "";
    if (name) this.named.set(name, whole);
    const text = withoutTransaction(whole);
    const values: unknown[] | undefined = Array.isArray(second) ? second : (query as Options).values;
    const statement = classify("postgres", text, values);
    const callback = callbackIn(args);
    if ("submit" in query) return this.submit(statement, Object.assign(query, { callback })) as never;
    const parts = splitAtControl(text);
    if (parts !== undefined)
      return deliver(Promise.all(parts.map((sql): Promise<unknown> => this.query(sql))), callback);
    const types: pg.CustomTypesConfig = { getTypeParser: (oid, format) => this.getTypeParser(oid, format) };
    const options = Object.assign({ types }, query, { text, values: values!, callback: undefined });
    const result = this.inBranch(statement, options);
    if (text === whole) return deliver(result, callback);
    return deliver(
      result.then((inner) => [emptyResult("BEGIN"), inner, emptyResult("COMMIT")].flat()),
      callback,
    );
  }

  private inBranch(statement: Statement, options: QueryOptions): Promise<unknown> {
    // The branch's connection does not have this option of the pool, so it is passed with each query.
    const timeoutMs = options.query_timeout || this.config.query_timeout;
    const send = (branch: PostgresBranch) =>
      !timeoutMs
        ? branch.send(options)
        : branch.send({ ...options, query_timeout: timeoutMs }).catch(async (error: unknown) => {
            // When `query_timeout` expires, the driver stops waiting but the statement keeps running. Cancel it, because
            // it would block the branch's only connection.
            if (isError(error) && error.message === "Query read timeout") await branch.cancel();
            throw error;
          });
    return this.session.run(statement, send, emptyResult);
  }

  private submit(statement: Statement, query: Submittable): Submittable {
    let [isSubmitted, hasEnded] = [false, false];
    const checked: Statement = statement.type === "query" ? statement : { type: "unsupported" };
    const send = async (branch: PostgresBranch): Promise<void> => {
      const end = endOf(query);
      await branch.submit(query, checked.type === "query" ? checked.sql : "");
      isSubmitted = true;
      await end;
      hasEnded = true;
    };
    this.session
      .run(checked, send, () => {})
      .catch((error: unknown) => {
        if (!isSubmitted) query.handleError(error, this.connection);
        // A deferred constraint has failed after the stream's end, when nobody listens to it any more.
        else if (hasEnded) this.session.fail(error);
      });
    return query;
  }
}

function callbackIn(args: readonly unknown[]): Callback | undefined {
  return (args.find((each) => typeof each === "function") as Callback | undefined) ?? Object(args[0]).callback;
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
