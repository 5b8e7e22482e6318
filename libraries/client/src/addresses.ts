/** Parses the forms in which a user can give a cluster's addresses. */

import { QuorateError } from "@quorate/calls";
import { formatAddress, parseAddress } from "@quorate/net";
import { isPool, isPostgresUrl, type PostgresPool, refuseSchema, type Server, serversAt } from "@quorate/postgres";
import { isValidPath } from "@quorate/zookeeper/client";

/** The default addresses, which are those of a cluster started by `quorate up` on this machine. */
const LOCAL = "127.0.0.1:7502,127.0.0.1:7522,127.0.0.1:7542";

const ZOOKEEPER_PORT = 2181;

/** The protocol that each URL scheme selects. */
const PROTOCOLS = { http: "etcd", https: "etcd", etcd: "etcd", zookeeper: "zookeeper" } as const;

export interface Addresses {
  readonly protocol: (typeof PROTOCOLS)[keyof typeof PROTOCOLS] | "postgres" | "memory";
  /** The nodes' addresses, as `host:port`, or the name of a store in memory. */
  readonly endpoints: readonly string[];
  /** Whether the addresses begin with `https://`. */
  readonly isSecure: boolean;
  /** On ZooKeeper, the path under which all keys are stored, such as `/app`. It is empty for other protocols. */
  readonly chroot: string;
  /** The servers of a PostgreSQL database, with their logins. */
  readonly servers?: readonly Server[];
  /** Whether no address was given, so that these are the addresses of a cluster on this machine. */
  readonly isDefault?: boolean;
}

/**
 * No address was given, and no cluster runs on this machine. That is a mistake and not an outage, so no call waits for
 * it to pass.
 */
export class NoCluster extends QuorateError {
  constructor() {
    const choices =
      "postgres://USER@HOST/DATABASE for your database, memory://NAME for a unit test, HOST:PORT of a cluster, or zookeeper://HOST:PORT for ZooKeeper";
    const advice = `give connect() or QUORATE_ENDPOINTS ${choices}; \`npx quorate up\` starts a local cluster`;
    super("unavailable", `no address was given, and no cluster runs on this machine: ${advice}`);
  }
}

/**
 * Parses one address, an array of addresses or a comma-separated list. Each address is `HOST:PORT`, with an optional
 * scheme such as `https://`. The default is `QUORATE_ENDPOINTS`, or else a cluster on this machine. With
 * `zookeeper://`, the port defaults to 2181 and a chroot path may follow. `postgres://`, a pool and `memory://` have
 * forms of their own.
 * @throws TypeError if an address is invalid.
 */
export function readAddresses(given: string | readonly string[] | PostgresPool | undefined): Addresses {
  const source = given ?? process.env["QUORATE_ENDPOINTS"];
  if (source === undefined) return { ...clusterAt(LOCAL), isDefault: true };
  if (isPool(source)) return databaseAt(source);
  const list = [source].flat();
  if (list.some((each) => typeof each !== "string")) {
    throw new TypeError(
      "the addresses must be a string or an array of strings, or a pg.Pool; options go into the second argument",
    );
  }
  if (list.some(isPostgresUrl)) return databaseAt(list);
  const text = list.join(",").trim();
  if (!text.includes("memory://")) return clusterAt(text);
  const [, name] = /^memory:\/\/(.+)$/s.exec(text) ?? [];
  if (name === undefined || list.length > 1) throw new TypeError("give memory:// one name, as in memory://test");
  return { protocol: "memory", endpoints: [name], isSecure: false, chroot: "" };
}

function databaseAt(address: readonly string[] | PostgresPool): Addresses {
  const servers = serversAt(address);
  refuseSchema(servers);
  return {
    protocol: "postgres",
    endpoints: servers.map(({ endpoint }) => endpoint),
    isSecure: false,
    chroot: "",
    servers,
  };
}

function clusterAt(list: string): Addresses {
  // The errors below repeat the address, which must not happen to a database's address with a mistake at its beginning.
  if (!list.includes("zookeeper://") && /:.*@|password=/is.test(list)) {
    throw new TypeError(
      "an address with a login must begin with postgres://; for a cluster, use the user and password options",
    );
  }
  const texts = list.split(",");
  const parts = texts.map((text) => {
    const [, scheme, rest = "", path] = /^(?:(\w+):\/\/)?(.*?)(\/.+?)?\/?$/.exec(text.trim()) ?? [];
    return { text, scheme, rest, path };
  });
  // It is enough to give the scheme once, but the addresses must not use different schemes.
  const [scheme = "http", other] = new Set(parts.flatMap((part) => part.scheme ?? []));
  if (other !== undefined) {
    throw new TypeError(`give either ${scheme}:// or ${other}:// for all nodes`);
  }
  if (scheme === "chubby") throw new TypeError("connect() does not work on Chubby: use the client in quorate/chubby");
  if (!Object.hasOwn(PROTOCOLS, scheme)) {
    const known = [...Object.keys(PROTOCOLS), "postgres", "memory"].map((each) => `${each}://`);
    throw new TypeError(`${scheme}:// is not supported: use ${known.join(", ")}`);
  }
  const protocol = PROTOCOLS[scheme as keyof typeof PROTOCOLS];
  const isZooKeeper = protocol === "zookeeper";
  const endpoints = parts.map(({ text, rest, path }) => {
    const address = parseAddress(rest, isZooKeeper ? ZOOKEEPER_PORT : undefined);
    if (address === undefined || address.port === 0 || (path !== undefined && !isZooKeeper)) {
      throw new TypeError(`"${text}" is not a node address: use HOST:PORT, such as 127.0.0.1:7502`);
    }
    return formatAddress(address);
  });
  const [chroot = "", second] = new Set(parts.flatMap(({ path }) => path ?? []));
  if (second !== undefined) throw new TypeError(`give one chroot, not ${chroot} and ${second}`);
  if (chroot !== "" && !isValidPath(chroot)) throw new TypeError(`the chroot ${chroot} is not a path`);
  return { protocol, endpoints, isSecure: scheme === "https", chroot };
}

/** Returns a hint for the error message when no node answers. There is one only for the default local addresses. */
export function adviceFor(endpoints: readonly string[]): string | undefined {
  return endpoints.join(",") === LOCAL
    ? "start them with `npx quorate up`, or give another address, such as postgres://USER@HOST/DATABASE"
    : undefined;
}
