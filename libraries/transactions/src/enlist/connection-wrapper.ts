/**
 * A wrapper stands for a pool's real connection during one transaction. It shows each statement to the enlistment,
 * which answers it, refuses it, or lets it pass. Each transaction gets a new wrapper, so a handle that outlives its run
 * cannot write into the transaction of the connection's next user.
 *
 * This file knows the drivers' calling conventions. The rules are in enlistment.ts.
 */

import { errorMonitor, EventEmitter } from "node:events";

import { isError } from "@quorate/kernel";

import type { Callback, Link } from "../participants/link.ts";
import { scopes, UNWRAP } from "./pools.ts";

/** Holds a statement back. It calls `send` when the statement may go, or with the error that refuses it. */
export type Hold = (send: (refusal: Error | undefined) => void) => void;

/** What the wrapper does with a statement that the ORM or the application sends on it. */
export type Route =
  /** The statement does not belong to the branch, and goes to the connection unchanged. */
  | { readonly type: "plain" }
  /** The statement is not sent, and counts as done when `answer` resolves. */
  | { readonly type: "answered"; readonly answer: Promise<unknown> }
  | { readonly type: "refused"; readonly error: Error }
  /** The statement is sent with the comment `label` in front, and `onEnd` gets its error or result. */
  | { readonly type: "watched"; readonly label: string; readonly onEnd: Callback; readonly hold?: Hold | undefined };

export interface WrapperOwner {
  route(wrapper: ConnectionWrapper, sql: string, isStream: boolean): Route;
  onError(error: unknown): void;
  onRelease(wrapper: ConnectionWrapper): void;
}

/** The members that we use of a driver's query options, cursor or stream. */
interface Query {
  text?: string | undefined;
  readonly sql?: string;
  readonly name?: string;
  readonly values?: unknown;
  readonly callback?: Callback;
  readonly submit?: unknown;
  readonly cursor?: Query;
  handleError?: (error: unknown, connection?: unknown) => void;
}

type Listener = (...args: unknown[]) => void;

export class ConnectionWrapper {
  readonly link: Link;
  /** The object that the ORM gets in place of the driver's connection. */
  readonly connection: object;
  isReleased = false;
  private readonly owner: WrapperOwner;
  private readonly giveBack: (real: unknown) => unknown;
  /**
   * The listeners to remove at the release. An ORM treats each wrapper as a new connection, and adds its listeners
   * again.
   */
  private readonly listeners: [string, Listener][] = [];
  /** The texts of named statements, which `pg` needs only once. It never learns those that we send with a label. */
  private readonly texts = new Map<string | undefined, string>();
  /** The real connection's methods that an in-place wrapper has replaced. */
  private readonly replaced: Record<string, unknown> = {};

  /** @param isInPlace - See `Adapter.needsRealConnection`. */
  constructor(link: Link, owner: WrapperOwner, giveBack: (real: unknown) => unknown, isInPlace = false) {
    const { real, driver } = link;
    this.link = link;
    this.owner = owner;
    this.giveBack = giveBack;
    this.listen("error", (error) => owner.onError(error));
    for (const method of isInPlace ? ["query", "release"] : []) {
      this.replaced[method] = Reflect.get(real, method);
      Reflect.set(real, method, this.replacementOf(method));
    }
    const handler: ProxyHandler<object> = {
      get: (_, key) => {
        if (key === UNWRAP) return this.release.bind(this);
        const value: unknown = Reflect.get(real, key);
        if (typeof value !== "function" || key === "constructor") return value;
        // The methods of `mariadb` use private fields, which a proxy lacks.
        return this.replacementOf(key) ?? (driver === "mariadb" ? value.bind(real) : value);
      },
    };
    this.connection = isInPlace ? real : new Proxy(real, handler);
  }

  /** Releases the wrapper, and gives the real connection back to its pool. Only the first call has an effect. */
  release(giveBack: (real: unknown) => unknown = this.giveBack): unknown {
    if (this.isReleased) return undefined;
    this.isReleased = true;
    // The pool may call its next user right away, who is no part of this run.
    return scopes.run(undefined, () => {
      this.owner.onRelease(this);
      const { real, closed } = this.link;
      for (const [event, listener] of this.listeners) real.off(event, listener);
      Object.assign(real, this.replaced);
      // Some pools notice that a connection was destroyed only once its socket has closed.
      return closed === undefined ? giveBack(real) : closed.then(() => giveBack(real)).catch(() => {});
    });
  }

  private replacementOf(method: string | symbol): unknown {
    const { link } = this;
    switch (method) {
      case "query":
      case "execute":
        return (...args: unknown[]) => this.send(method, args);
      case "release":
        return (error: unknown) => this.release(() => link.real.release(error));
      case "destroy":
        return () => this.isReleased || link.destroy();
      case "on":
        return (event: string, listener: Listener) => this.listen(event, listener);
      // We refuse these three methods of `mysql2`. The statement that `prepare` returns would bypass this wrapper, and
      // `reset` and `changeUser` would end the transaction.
      case "prepare":
      case "reset":
      case "changeUser":
        return () => {
          throw new TypeError(`a connection of run() has no ${method}(): use query() or execute()`);
        };
      default:
        return undefined;
    }
  }

  private listen(event: string, listener: Listener): object {
    this.listeners.push([event, listener]);
    this.link.real.on(event, listener);
    return this.connection;
  }

  private send(method: "query" | "execute", args: unknown[]): unknown {
    const { driver } = this.link;
    const query: Query = typeof args[0] === "string" ? {} : Object(args[0]);
    const given = driver === "pg" ? (query.cursor ?? query).text : query.sql;
    const sql = typeof args[0] === "string" ? args[0] : (given ?? this.texts.get(query.name) ?? "");
    if (query.name) this.texts.set(query.name, sql);
    const callback = args.find((each): each is Callback => typeof each === "function") ?? query.callback;
    const isStream = query.submit !== undefined || (driver === "mysql2" && callback === undefined);
    const route = this.owner.route(this, sql, isStream);
    if (route.type === "plain") return this.link.pass(method, ...args);
    if (isStream && (route.type === "watched" || callback === undefined)) return this.stream(method, args, sql, route);
    const start = (done: Callback): unknown => {
      if (route.type === "watched") return this.forward(method, args, sql, route, done);
      const command = /\w*/.exec(sql)![0].toUpperCase();
      const result =
        driver === "pg" ? { command, rowCount: null, rows: [], fields: [] } : { affectedRows: 0, insertId: 0 };
      // oxlint-disable-next-line promise/no-callback-in-promise -- The caller uses the driver's callbacks.
      (route.type === "answered" ? route.answer : Promise.reject(route.error)).then(() => done(null, result), done);
      return driver === "mysql2" ? new EventEmitter() : undefined;
    };
    if (callback !== undefined) return start(callback);
    return new Promise((resolve, reject) => start((error, result) => (error ? reject(error) : resolve(result)))).catch(
      (error: unknown) => {
        // Like `pg`, give the error a stack trace that leads to the application's query.
        if (route.type === "watched" && isError(error)) Error.captureStackTrace(error);
        throw error;
      },
    );
  }

  private forward(
    method: "query" | "execute",
    args: unknown[],
    sql: string,
    route: Route & { type: "watched" },
    done: Callback,
  ): unknown {
    const { link } = this;
    const query = this.labelled(method, args[0], sql, route.label);
    const onEnd: Callback = (error, result, fields) => {
      route.onEnd(error, result);
      done(error, result, fields);
    };
    const call = (): unknown =>
      link.call(method, query, typeof args[1] === "function" ? undefined : args[1], (error, result, fields) => {
        // No later transaction has this label, so the prepared statement would only fill the server's memory.
        if (method === "execute" && query !== args[0]) link.unprepare(query, args[1]);
        onEnd(error, result, fields);
      });
    if (route.hold === undefined) return call();
    route.hold((refusal) => (refusal === undefined ? void call() : onEnd(refusal)));
    return link.driver === "mysql2" ? new EventEmitter() : undefined;
  }

  /** Starts a cursor or a stream, which reports through its own events. */
  private stream(method: "query" | "execute", args: unknown[], sql: string, route: Route): unknown {
    const { real, driver } = this.link;
    const query: Query = Object(args[0]);
    if (route.type === "refused" && driver !== "pg") throw route.error;
    if (route.type === "refused") process.nextTick(() => query.handleError?.(route.error));
    if (route.type === "answered") route.answer.catch(() => {});
    if (route.type !== "watched") return query;
    let failure: unknown;
    const onEnd = this.link.track(() => route.onEnd(failure));
    const { hold } = route;
    if (driver !== "pg") {
      if (hold !== undefined) this.link.stall(hold);
      const first = method === "query" ? this.labelled(method, args[0], sql, route.label) : args[0];
      const command: EventEmitter = Object(this.link.pass(method, first, args[1]));
      return command.once(errorMonitor, (error) => ((failure = error), onEnd(null))).once("end", onEnd);
    }
    const [cursor, handleError] = [query.cursor ?? query, query.handleError?.bind(query)];
    if (sql !== "" && !cursor.name) cursor.text = route.label + sql;
    query.handleError = (error, connection) => ((failure = error), onEnd(null), handleError?.(error, connection));
    const start = (): unknown => (real.once("drain", onEnd), this.link.pass(method, ...args));
    if (hold === undefined) return start();
    hold((refusal) => (refusal === undefined ? void start() : query.handleError!(refusal)));
    return query;
  }

  /** Returns a query's text or options with the label. */
  private labelled(method: string, given: unknown, sql: string, label: string): unknown {
    const { real, driver } = this.link;
    // `mariadb` has no way to remove a statement from its cache of prepared ones.
    if (label === "" || sql === "" || (method === "execute" && real.prepareCache)) return given;
    if (typeof given === "string") return label + sql;
    const query: Query = Object(given);
    // A named statement of `pg` must always have the same text. The values may be a getter, as in SQL templates.
    const text = driver === "pg" ? { text: label + sql, name: undefined } : { sql: label + sql };
    return { ...query, values: query.values, ...text };
  }
}
