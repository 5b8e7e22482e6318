/** The objects through which a simulated test controls its hosts and its network. */

import type { CallOptions } from "@quorate/calls";

/** Handles a message. For a call, the returned value (or that of the returned promise) is the reply. */
export type Handler<Message = unknown> = (message: Message, from: string) => unknown;

/** Answers an HTTP request, in the standard form of Hono's `app.fetch`, `Deno.serve` and Next.js route handlers. */
export type HttpHandler = (request: Request) => Response | Promise<Response>;

/**
 * What a host's function receives: the host's identity, and the means to exchange messages with other hosts. Messages
 * are copied, take a few milliseconds, and may overtake each other. They are lost if the link is cut or the receiver
 * is down.
 * @example
 * host("doubler", (self) => self.onMessage((number) => 2 * number));
 * await hosts(2, async (self) => {
 *   self.send("doubler", 1);
 *   self.log(`got ${await self.call("doubler", 21, { timeoutMs: 1000 })}`);
 * });
 */
export interface Self {
  readonly name: string;
  /** The host's position among those of one `hosts` call, counted from 0. */
  readonly index: number;
  /** Sends a message, without waiting to learn whether it arrives. */
  readonly send: (to: string, message: unknown) => void;
  /**
   * Sends a message and resolves to what the receiver's handler returns.
   * @param options - `timeoutMs` is how long to wait for the reply. Default: 5000.
   * @throws QuorateError `unavailable` if no reply arrives in time, or `cancelled`. The receiver may still have handled
   *   the message.
   */
  readonly call: <Reply = unknown>(to: string, message: unknown, options?: CallOptions) => Promise<Reply>;
  /**
   * Sets the function that handles this host's messages. Messages that arrived earlier have waited for it. If the
   * handler throws, the test fails, so return an expected error as a value.
   */
  readonly onMessage: <Message>(handler: Handler<Message>) => void;
  /**
   * Serves HTTP under this host's name, on every port, so that `fetch("http://bank/…")` on any host reaches the handler
   * of the host `bank`. Requests that arrived earlier have waited for it. If the handler throws, the test fails.
   * @throws TypeError if this host already serves HTTP.
   * @example host("bank", (self) => self.serve(app.fetch));
   */
  readonly serve: (handler: HttpHandler) => void;
  /** Adds a line to the timeline that a failure prints. */
  readonly log: (text: string) => void;
}

export interface HostOptions {
  /**
   * Whether the simulator never crashes or pauses this host by itself, and leaves its clock right. Its messages are
   * still delayed and lost, and its calls of `io` may take longer.
   */
  readonly reliable?: boolean | undefined;
  /** Variables that this host finds in `process.env`, in addition to those of the test. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /**
   * For a host with an entry file: the packages that each start loads anew, like the application's own modules. Name
   * those that keep global state, such as `prom-client`. Other packages are shared, as the guide says under "What a
   * host owns". A name that is not installed causes a `TypeError`.
   */
  readonly ownPackages?: readonly string[] | undefined;
  /**
   * For a host with an entry file: says that the program is a server, whose start lasts until it listens. A program is
   * restarted if a fault makes it fail during its start, which by default ends with its top-level code. So set this
   * if the file calls a function such as `bootstrap()` without awaiting it.
   *
   * The simulation fails if a server listens in none of its runs. Unless this option is `false`, that also holds for
   * any program to which a client tries to connect.
   */
  readonly listens?: boolean | undefined;
  /**
   * What follows if this host leaves a rejected promise unhandled. With `"fail"`, the default, the test fails. With
   * `"crash"`, the host crashes, as a real Node process would, and restarts a second later. That lets a search go on
   * past a rejection in a library that you cannot change.
   */
  readonly unhandledRejections?: "fail" | "crash" | undefined;
}

/**
 * A simulated host, as the test sees it.
 * @example
 * const worker = host("worker", work);
 * worker.pause();
 * worker.resume();
 * worker.crash();
 * worker.restart();
 * worker.jumpClock(-5000);
 * await worker.done;
 */
export interface Host<Result = unknown> {
  readonly name: string;
  /**
   * Resolves when the host's function, or the top-level code of its entry file, has ended for the first time. It stays
   * pending while the host is down.
   */
  readonly done: Promise<Result>;
  /** Freezes the host like a long garbage collection. Its timers and messages wait, while the clock keeps running. */
  readonly pause: () => void;
  readonly resume: () => void;
  /** Kills the host until you restart it. Its timers never fire, and its calls never return. */
  readonly crash: () => void;
  /** Runs the host's function again from the beginning. A host that is still running crashes first. */
  readonly restart: () => void;
  /** Sets the host's date forward by `ms` milliseconds, or back if `ms` is negative. Its timers are not affected. */
  readonly jumpClock: (ms: number) => void;
}

/**
 * The network between all hosts and cluster nodes, which you refer to by name.
 * @example
 * network.cut("host1", "database");
 * network.isolate("host2");
 * network.delay("host3", 2000);
 * network.reset("host1", "database");
 * network.heal();
 */
export interface Network {
  /** Drops all messages between two hosts, in both directions, until you call `heal`. */
  readonly cut: (one: string, other: string) => void;
  /** Drops all messages between the named hosts and everybody else, until you call `heal`. */
  readonly isolate: (...names: string[]) => void;
  /** Holds back the messages that a host sends or is sent in the next `ms` milliseconds, until that time is over. */
  readonly delay: (name: string, ms: number) => void;
  /** Resets the TCP connections between two hosts. Both get `ECONNRESET`, and the bytes on their way are lost. */
  readonly reset: (one: string, other: string) => void;
  /** Repairs all links that the test has cut. */
  readonly heal: () => void;
}

/** The real PostgreSQL server for a simulation. */
export interface PostgresOptions {
  /**
   * The server's address, with a role that may create databases. The simulation works in databases of its own, and
   * drops them at its end. It does not change the database in this URL. Your own SQL runs with all of this role's
   * rights.
   */
  readonly url: string;
  /**
   * Creates the tables and rows with which each seed starts. It is SQL, or a function that gets the URL of an empty
   * database. It runs once, outside of the simulation, so it may start your migration tool as a child process.
   */
  readonly setup?: string | ((url: string) => unknown) | undefined;
  /**
   * By default (`"virtual"`), `now()` and its relatives follow the simulation's time, so that delayed jobs become due
   * and leases expire. This needs a superuser, and changes only the simulation's own database. The guide lists what
   * keeps the real time. With `"real"`, any role that may create databases will do, but the database's time hardly
   * moves during a run, so no bug that needs an expiry is found.
   */
  readonly clock?: "real" | "virtual" | undefined;
}

/**
 * The database of a run. It stands behind the host named `postgres`.
 * @example
 * host("shop", "dist/server.js", { env: { DATABASE_URL: postgres.url } });
 * const orders = await postgres.query("SELECT * FROM orders WHERE buyer = $1", ["ada"]);
 */
export interface SimulatedPostgres {
  /** The address at which simulated hosts reach the database. */
  readonly url: string;
  /**
   * Runs SQL in a transaction of its own, and resolves to the rows of the last statement. It bypasses the network and
   * its faults, and takes no virtual time unless it has to wait for a lock.
   * @throws the error of `pg` if the statement fails.
   */
  readonly query: <Row = Record<string, unknown>>(sql: string, values?: readonly unknown[]) => Promise<Row[]>;
}
