/**
 * Reads the forms in which a user can name a PostgreSQL database. No error repeats the address, because it may contain
 * a password.
 */

import type { ClientTls } from "@quorate/calls";
import { formatAddress, parseAddress } from "@quorate/net";

/** A `Pool` of the `pg` package. The type is structural, so that a project without `pg` needs none of its types. */
export interface PostgresPool {
  readonly options: object;
  readonly totalCount: number;
}

/** The options of a `pg.Client` that we read or set. A pool's other options are passed on as they are. */
interface Settings {
  readonly connectionString?: string | undefined;
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  readonly password?: unknown;
  readonly ssl?: unknown;
  readonly sslnegotiation?: string | undefined;
  /** Prepares each new connection, for example with `SET ROLE`. It may return a promise. */
  readonly onConnect?: ((client: unknown) => unknown) | undefined;
}

/** One server of a database, which may be its primary or a standby. */
export interface Server {
  /** `host:port`, for messages. */
  readonly endpoint: string;
  /** The server's URL with its password, or undefined if a pool was given. */
  readonly url?: URL;
  /** The application's pool, if one was given. */
  readonly pool?: PostgresPool;
  /** Returns the options for a new `pg.Client`. */
  readonly settings: () => Settings;
}

interface Login {
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: ClientTls | undefined;
}

const PORT = 5432;
/**
 * Splits a URL into its beginning with the login, its hosts, and the rest. An `@` in the database's name is the sign of
 * a raw password, and so is one in the first parameter's name.
 */
const PARTS = /^(postgres(?:ql)?:\/\/(?:[^/?#]*@)?)([^/?#]*)(\/[^?#@]*(?:\?[^#]*)?|\?[^#@=]*(?:=[^#]*)?|)$/;
/** A space, or a percent sign that begins no escape. */
const UNENCODED = / |%(?:[^\da-f]|[\da-f][^\da-f])/i;
const INVALID =
  "the address is not of the form postgres://USER:PASSWORD@HOST:PORT/DATABASE; special characters in the password must be percent-encoded";

export function isPostgresUrl(text: string): boolean {
  return /^\s*postgres(ql)?:\/\//.test(text);
}

export function isPool(value: unknown): value is PostgresPool {
  return typeof value === "object" && value !== null && "options" in value && "totalCount" in value;
}

/**
 * Returns the servers that an address names. A primary and its standbys can be given as several hosts in one URL, or as
 * several URLs. A bare `HOST:PORT` in an array takes everything else from the first URL.
 * @throws TypeError if the address is invalid.
 */
export function serversAt(address: string | readonly string[] | PostgresPool): readonly Server[] {
  if (isPool(address)) return [serverOfPool(address)];
  const texts = [address].flat().flatMap((text) => text.trim().split(/,\s*(?=postgres(?:ql)?:\/\/)/));
  return texts.flatMap((text) => {
    const [, start, hosts = "", rest = ""] = PARTS.exec([text, ...texts].find(isPostgresUrl) ?? "") ?? [];
    if (start === undefined) throw new TypeError(INVALID);
    const encoded = UNENCODED.test(`${start}host${rest}`) ? encodeLikePg : String;
    return (isPostgresUrl(text) ? hosts : text).split(",").map((host) => {
      // The host is empty in the address of a Unix socket, whose directory is in the `host` parameter.
      const url = `${encoded(start)}${host.trim() || encodeURIComponent(defaultHost())}${encoded(rest)}`;
      if ((host !== "" && parseAddress(host.trim(), PORT) === undefined) || !URL.canParse(url))
        throw new TypeError(INVALID);
      return serverOfUrl(new URL(url));
    });
  });
}

/**
 * Returns a server whose connections use the login and the certificates that were given as options.
 * @throws TypeError if an option would have no effect.
 */
export function withLogin(server: Server, { user, password, tls }: Login): Server {
  if (user === undefined && password === undefined && tls === undefined) return server;
  if (server.url === undefined)
    throw new TypeError("with a pool, set user, password and ssl in the pool's own options");
  const url = new URL(server.url);
  // `pg` lets the URL override its other options.
  if (user !== undefined) url.searchParams.set("user", user);
  if (password !== undefined) url.searchParams.set("password", password);
  if (tls === undefined) return serverOfUrl(url);
  // Managed services hand out addresses that demand TLS. The option meets that demand, because it always verifies the
  // server.
  for (const mode of ["require", "verify-ca", "verify-full"]) url.searchParams.delete("sslmode", mode);
  for (const isOn of ["true", "1"]) url.searchParams.delete("ssl", isOn);
  const conflicting = [...url.searchParams.keys()].find((name) => /^ssl(mode|cert|key|rootcert)?$/.test(name));
  if (conflicting !== undefined) throw new TypeError(`give either the tls option or ${conflicting} in the address`);
  // In the URL, this parameter would make `pg` replace the option with `ssl: true`.
  const sslnegotiation = url.searchParams.get("sslnegotiation") ?? undefined;
  url.searchParams.delete("sslnegotiation");
  return serverOfUrl(url, tls, sslnegotiation);
}

/**
 * Refuses the parameters with which Prisma and other drivers choose a schema, in the address of a part whose tables
 * have a fixed one. `pg` ignores them, so the server cannot report them as it does for search-path.ts.
 * @throws TypeError if a server's address names another schema than `public` first.
 */
export function refuseSchema(servers: readonly Server[]): void {
  for (const { settings } of servers) {
    const address = settings().connectionString ?? "";
    for (const [, name, schemas = ""] of address.matchAll(/[?&](schema|search_path|currentSchema)=([^&]*)/g)) {
      if (/^public($|,|%2c)/i.test(schemas)) continue;
      throw new TypeError(
        `the address has ${name}=${schemas}, but all users of a database share Quorate's tables: give each environment a database of its own, and remove the parameter`,
      );
    }
  }
}

/**
 * Encodes a part of an address as `pg` does with one that is not fully encoded: only escapes of two decimal digits keep
 * their meaning. If we left that to `pg`, it would encode the escapes that our own `URL` has added once more.
 */
function encodeLikePg(text: string): string {
  return text
    .split(/(%\d\d)/)
    .map((piece, index) => (index % 2 === 0 ? encodeURI(piece) : piece))
    .join("");
}

function serverOfUrl(url: URL, tls?: ClientTls, sslnegotiation?: string): Server {
  const settings = (): Settings => ({ connectionString: url.href, ssl: tls && { ...tls }, sslnegotiation });
  return { endpoint: endpointOf(settings()), url, settings };
}

/**
 * Takes a pool's settings, but runs no call on its connections. Otherwise a full pool would keep leases from being
 * renewed, and transactions that wait for a lock could occupy the connection that its holder needs. The pool's
 * `connect` listeners are not run on our connections, because nobody awaits their queries, so closing a connection
 * under one would end the process with an unhandled rejection.
 */
function serverOfPool(pool: PostgresPool): Server {
  const options: Settings = pool.options;
  return {
    endpoint: endpointOf(options),
    pool,
    // The pool hides its password from the spread operator.
    settings: () => ({ ...options, password: options.password }),
  };
}

function endpointOf({ connectionString = "", host, port }: Settings): string {
  const url = URL.canParse(connectionString) ? new URL(connectionString) : undefined;
  return formatAddress({
    host: url?.searchParams.get("host") || url?.hostname.replaceAll(/[[\]]/g, "") || host || defaultHost(),
    port: Number(url?.searchParams.get("port") || url?.port || port || process.env["PGPORT"] || PORT),
  });
}

function defaultHost(): string {
  return process.env["PGHOST"] || "localhost";
}
