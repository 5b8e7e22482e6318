/** Parses the forms in which a user can give a cluster's addresses. */

import { formatAddress, parseAddress } from "@quorate/net";
import { isValidPath } from "@quorate/zookeeper/client";

/** The default addresses, which are those of a cluster started by `quorate up` on this machine. */
const LOCAL = "127.0.0.1:7502,127.0.0.1:7522,127.0.0.1:7542";

const ZOOKEEPER_PORT = 2181;

/** The protocol that each URL scheme selects. */
const PROTOCOLS = { http: "etcd", https: "etcd", etcd: "etcd", zookeeper: "zookeeper" } as const;

export interface Addresses {
  readonly protocol: (typeof PROTOCOLS)[keyof typeof PROTOCOLS];
  /** The nodes' addresses, as `host:port`. */
  readonly endpoints: readonly string[];
  /** Whether the addresses begin with `https://`. */
  readonly isSecure: boolean;
  /** On ZooKeeper, the path under which all keys are stored, such as `/app`. It is empty for other protocols. */
  readonly chroot: string;
}

/**
 * Parses one address, an array of addresses or a comma-separated list. Each address is `HOST:PORT`, with an optional
 * scheme such as `https://`. The default is `QUORATE_ENDPOINTS`, or else a cluster on this machine. With
 * `zookeeper://`, the port defaults to 2181 and a chroot path may follow.
 * @throws TypeError if an address is invalid.
 */
export function readAddresses(given: string | readonly string[] | undefined): Addresses {
  const source = given ?? process.env["QUORATE_ENDPOINTS"] ?? LOCAL;
  const list = [source].flat();
  if (list.some((each) => typeof each !== "string")) {
    throw new TypeError("the addresses must be a string or an array of strings; options go into the second argument");
  }
  const texts = list.join(",").split(",");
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
    const known = Object.keys(PROTOCOLS).map((each) => `${each}://`);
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
  return endpoints.join(",") === LOCAL ? "start them with `npx quorate up`" : undefined;
}
