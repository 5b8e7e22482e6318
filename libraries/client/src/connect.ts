/** Creates a client from an address and its options. */

import { checkTimeout, type ClientTls } from "@quorate/calls";
import { checkTls, warnOfUnknownVariables } from "@quorate/calls/node";
import { checkFlag, checkOptionNames, checkText, type OptionNames } from "@quorate/kernel";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";
import { isPool, type PostgresPool } from "@quorate/postgres";

import { readAddresses } from "./addresses.ts";
import { backendAt } from "./backends.ts";
import type { Link } from "./etcd/endpoints.ts";
import { Quorate } from "./quorate.ts";

type Address = string | readonly string[] | PostgresPool;

export interface ConnectOptions {
  /**
   * TLS certificates in PEM format. Addresses that begin with `https://` use TLS even without this option, and `ca` is
   * optional for them.
   */
  readonly tls?: ClientTls | undefined;
  readonly user?: string | undefined;
  /** The password of `user`, or of the user in a `postgres://` address. */
  readonly password?: string | undefined;
  /**
   * Timeout for a call in milliseconds, including retries on other nodes. A large read from etcd does not time out
   * while its response is still arriving. A call's own `timeoutMs` takes its place. Default 10 s.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Receives the problems that have no call to reject, such as a scheduled job that throws. `console` and a pino logger
   * both fit. By default, warnings and errors are printed to the console.
   */
  readonly logger?: Log | undefined;
  /**
   * On PostgreSQL, whether to tell a restart from a failover by the server's timeline, if it shows one. Set it to
   * false for a service that can lose writes without changing its timeline. Every restart then counts as a failover,
   * after which new locks wait for their `ttlMs`. Default true.
   */
  readonly useTimeline?: boolean | undefined;
}

const CONNECT_OPTIONS: OptionNames<ConnectOptions> = {
  tls: true,
  user: true,
  password: true,
  timeoutMs: true,
  logger: true,
  useTimeline: true,
};
export const TIMEOUT_MS = 10_000;

/**
 * Creates a client for the addresses in `QUORATE_ENDPOINTS`, or else for the cluster that `quorate up` runs on this
 * machine. If there is neither, every call fails at once.
 * @throws TypeError for an invalid address or an unknown option
 * @example
 * const q = connect({ timeoutMs: 5000 });
 */
export function connect(options?: ConnectOptions): Quorate;
/**
 * Creates a client. The connection is opened on the first call.
 * @param addresses - Where the keys and locks are kept. `undefined` is refused, because it usually comes from an
 *   environment variable that is not set, and the default could then be the wrong place.
 *   - `postgres://USER:PASSWORD@HOST/DATABASE`, or a `pg.Pool`, with whose settings the client opens its own
 *     connections.
 *   - `memory://NAME`, for unit tests. The clients of one process that use the same name share their keys and locks.
 *   - `HOST:PORT` of one or more nodes of a cluster, as an array or a comma-separated string. For a ZooKeeper ensemble,
 *     begin with `zookeeper://` and optionally end with a chroot such as `/app`.
 * @throws TypeError for an invalid address or an unknown option
 * @example
 * const q = connect("10.0.0.1:7502,10.0.0.2:7502,10.0.0.3:7502");
 */
export function connect(
  addresses: string | readonly string[] | PostgresPool | undefined,
  options?: ConnectOptions,
): Quorate;
export function connect(
  ...args: [(Address | ConnectOptions | undefined | null)?, (ConnectOptions | undefined)?]
): Quorate {
  const [first, options] = args;
  if (args.length === 0) return connectOver(undefined, undefined);
  if (first === undefined || first === null) {
    const advice = "check the variable that it comes from, or leave the argument out to use QUORATE_ENDPOINTS";
    throw new TypeError(`the address is ${first}: ${advice}`);
  }
  const isOptions = typeof first === "object" && !Array.isArray(first) && !isPool(first) && args.length === 1;
  // The casts are safe because `connectOver` checks both arguments.
  if (isOptions) return connectOver(undefined, undefined, first as ConnectOptions);
  return connectOver(undefined, first as Address, options);
}

/**
 * Works like {@link connect}, but the connections to etcd's API depend on `link`, so that a test cluster can break
 * them.
 */
export function connectOver(
  link: Link | undefined,
  addresses: Address | undefined,
  options: ConnectOptions = {},
): Quorate {
  checkOptionNames(options, CONNECT_OPTIONS);
  const { tls, user, password, useTimeline, timeoutMs = TIMEOUT_MS, logger = consoleLog } = options;
  checkTls(tls);
  if (user !== undefined) checkText("user", user);
  // The message must not show the value, because it is a secret.
  if (password !== undefined && typeof password !== "string") throw new TypeError("password must be a string");
  checkTimeout(timeoutMs);
  checkLogger(logger);
  if (useTimeline !== undefined) checkFlag("useTimeline", useTimeline);
  const cluster = readAddresses(addresses);
  // An address of PostgreSQL can supply the other half of the login, and memory ignores both.
  const needsBoth = cluster.protocol === "etcd" || cluster.protocol === "zookeeper";
  if (needsBoth && (user === undefined) !== (password === undefined)) {
    throw new TypeError(user === undefined ? "password needs the user option" : "user needs the password option");
  }
  warnOfUnknownVariables(logger);
  return new Quorate(
    backendAt(cluster, { tls, user, password, timeoutMs, useTimeline, link }),
    timeoutMs,
    logger,
    cluster,
  );
}
