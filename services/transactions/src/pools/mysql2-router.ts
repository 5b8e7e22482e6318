/** Sends the queries of a virtual `mysql2` connection to its transaction's branch, and keeps real connections out of a run. */

import { EventEmitter } from "node:events";

import mysql from "mysql2";

import { inCallerContext } from "@quorate/calls";

import type { DistributedTransaction } from "../client/transaction.ts";
import type { MariaDbBranch } from "../participants/mariadb-branch.ts";
import { codeOf } from "../participants/participant.ts";
import type { Database } from "./database.ts";
import { refusalOfReal, Session } from "./session.ts";
import { type Change, classify } from "./statements.ts";

type Callback = (error: unknown, ...results: unknown[]) => void;
export type Method = "query" | "execute";
export type Config = Readonly<Record<string, unknown>>;

/** A connection of the driver, with members that its types omit. */
export interface Core extends EventEmitter, Record<Method | "prepare", (...args: unknown[]) => EventEmitter> {
  config: Config;
  readonly serverStatus: number;
}

/** The driver's object for a query, which also emits its rows. */
interface Query extends EventEmitter {
  readonly sql: string;
  readonly values: unknown;
  readonly timeout: number | undefined;
  readonly onResult: Callback | undefined;
  readonly _queryOptions: object;
  /** The connection that a row stream pauses for backpressure. */
  _connection: Core | null;
}

export interface RouterOptions {
  readonly database: Database;
  readonly pool: mysql.Pool;
  readonly config: Config;
  /** The settings that the pool's options make at the login, unless a branch has them too. */
  readonly login: readonly Change[];
}

/** The options with which the driver formats values and parses rows. */
const CLIENT_OPTIONS = [
  "bigNumberStrings",
  "dateStrings",
  "decimalNumbers",
  "disableEval",
  "infileStreamFactory",
  "jsonStrings",
  "namedPlaceholders",
  "nestTables",
  "queryFormat",
  "rowsAsArray",
  "stringifyObjects",
  "supportBigNumbers",
  "timezone",
  "typeCast",
];
/** The flag with which the server reports an open transaction. */
const IN_TRANSACTION = 1;
/** The driver's class of connections, with its factory for query objects, which its types omit. */
const { Connection } = mysql as unknown as {
  readonly Connection: { readonly prototype: object; createQuery(...args: unknown[]): Query };
};

/** Patches a real connection, so that it refuses the queries of a run. */
export function guard(core: Core, database: Database): void {
  for (const method of ["query", "execute", "prepare"] as const) {
    const own = core[method].bind(core);
    core[method] = (...args) => {
      const refusal = refusalOfReal(database, (core.serverStatus & IN_TRANSACTION) !== 0);
      return refusal === undefined ? own(...args) : answer(queryOf(args, core.config), Promise.reject(refusal));
    };
  }
}

/** Runs the queries of one virtual connection in the branch, with that connection's options. */
export class Router {
  readonly session: Session;
  private readonly options: RouterOptions;

  constructor(options: RouterOptions, tx: DistributedTransaction) {
    this.options = options;
    this.session = new Session(options.database, options.login, tx);
  }

  send(method: Method, args: readonly unknown[]): Query {
    const { config } = this.options;
    const { session } = this;
    const query = queryOf(args, config);
    const { sql, values } = query;
    const statement = classify("mariadb", /^\s*SET\b/i.test(sql) ? this.format(sql, values) : sql);
    const inBranch = (branch: MariaDbBranch) => {
      const result = branch.lend(sql, ({ connection }, labelled) =>
        this.sendOn(connection as unknown as Core, method, query, labelled),
      );
      if (query.timeout === undefined) return result;
      return result.catch(async (error: unknown) => {
        // When the query's `timeout` expires, the driver stops waiting but the statement keeps running. Cancel it,
        // because it would block the branch's only connection.
        if (codeOf(error) === "PROTOCOL_SEQUENCE_TIMEOUT") await branch.cancel();
        throw error;
      });
    };
    // If nobody listens to a query, its failure fails the run instead of ending the process.
    return answer(query, session.run(statement, inBranch, emptyResult), (error) => session.fail(error));
  }

  /** Fills the values into a statement. The pool's own method would not know named placeholders. */
  format(sql: string, values: unknown): string {
    const { config } = this.options;
    return (Object.assign(Object.create(Connection.prototype), { config }) as mysql.Connection).format(sql, values);
  }

  /**
   * Runs a query on the connection `core`, but with this router's formatting and parsing options. Resolves to the
   * arguments for the query's callback.
   */
  private async sendOn(core: Core, method: Method, query: Query, sql: string): Promise<unknown[]> {
    const { config } = core;
    let onLoss: (error: unknown) => void = () => {};
    const own = this.options.config;
    // Copying the options is slow, and most pools have the same as the branch.
    if (CLIENT_OPTIONS.some((name) => own[name] !== config[name])) {
      core.config = Object.assign(
        Object.create(Object.getPrototypeOf(config)),
        config,
        Object.fromEntries(CLIENT_OPTIONS.map((name) => [name, own[name]])),
      );
    }
    try {
      return await new Promise((resolve, reject) => {
        const options = Object.assign({}, query._queryOptions, { sql });
        if (query.onResult !== undefined) {
          core[method](options, (error: unknown, ...results: unknown[]) => (error ? reject(error) : resolve(results)));
          return;
        }
        query._connection = core.on("error", (onLoss = reject));
        const source = core[method](options)
          .on("error", reject)
          .on("end", () => resolve([]));
        for (const event of ["fields", "result"]) source.on(event, (...args) => query.emit(event, ...args));
      });
    } finally {
      query._connection = null;
      core.off("error", onLoss).config = config;
    }
  }
}

function queryOf([first, second, third]: readonly unknown[], config: Config): Query {
  // The driver's pool passes a query object that it has already created and returned to its caller.
  return first instanceof EventEmitter ? (first as Query) : Connection.createQuery(first, second, third, config);
}

function emptyResult(): unknown[] {
  return [{ fieldCount: 0, affectedRows: 0, insertId: 0, info: "", warningStatus: 0, changedRows: 0 }];
}

/**
 * Completes a query as the driver would, in its caller's async context.
 * @param onUnheard - Receives the error of a query that has neither a callback nor a listener.
 */
function answer(query: Query, result: Promise<unknown[]>, onUnheard?: (error: unknown) => void): Query {
  const end = inCallerContext((error: unknown, results: unknown[]) => {
    if (query.onResult !== undefined) query.onResult(error, ...results);
    else if (error !== null && onUnheard !== undefined && query.listenerCount("error") === 0) onUnheard(error);
    else if (error !== null) query.emit("error", error);
    query.emit("end");
  });
  // Call back through `nextTick`, so that an exception in the callback is uncaught, as it is with the driver.
  result.then(
    (results) => process.nextTick(end, null, results),
    (error: unknown) => process.nextTick(end, error, []),
  );
  return query;
}
