/** The addresses of a cluster, as texts in several forms. */

import { formatAddress, parseAddress } from "@quorate/net";
import { isValidPath } from "@quorate/zookeeper/client";

/** A cluster that `quorate up` has started on this machine. */
const LOCAL = "127.0.0.1:7002,127.0.0.1:7022,127.0.0.1:7042";

const ZOOKEEPER_PORT = 2181;

/** What serves at the addresses, by the beginning of their URLs. */
const PROTOCOLS = {
  http: "etcd",
  https: "etcd",
  etcd: "etcd",
  zookeeper: "zookeeper",
  chubby: "chubby",
} as const;

export interface Addresses {
  readonly protocol: (typeof PROTOCOLS)[keyof typeof PROTOCOLS];
  /** `host:port`. */
  readonly endpoints: readonly string[];
  /** Whether they begin with `https://`. */
  readonly isSecure: boolean;
  /** On ZooKeeper: the path below which the keys are, such as `/app`. Otherwise empty. */
  readonly chroot: string;
}

/**
 * Reads `HOST:PORT`, with or without a scheme such as `https://`: one, a list, or several with commas. Default:
 * `QUORATE_ENDPOINTS`, or a cluster on this machine. After `zookeeper://`, ports default to 2181, and a chroot may follow.
 * @throws TypeError
 */
export function readAddresses(given: string | readonly string[] | undefined): Addresses {
  const source = given ?? process.env["QUORATE_ENDPOINTS"] ?? LOCAL;
  const texts = [source].flat().join(",").split(",");
  const parts = texts.map((text) => {
    const [, scheme, rest = "", path] = /^(?:(\w+):\/\/)?(.*?)(\/.+?)?\/?$/.exec(text.trim()) ?? [];
    return { text, scheme, rest, path };
  });
  // It may precede only the first address.
  const [scheme = "http", other] = new Set(parts.flatMap((part) => part.scheme ?? []));
  if (other !== undefined) {
    throw new TypeError(`give either ${scheme}:// or ${other}:// for all nodes`);
  }
  if (!Object.hasOwn(PROTOCOLS, scheme)) {
    const known = Object.keys(PROTOCOLS).map((each) => `${each}://`);
    throw new TypeError(`${scheme}:// is not supported: use ${known.join(", ")}`);
  }
  const protocol = PROTOCOLS[scheme as keyof typeof PROTOCOLS];
  const isZooKeeper = protocol === "zookeeper";
  const endpoints = parts.map(({ text, rest, path }) => {
    const address = parseAddress(rest, isZooKeeper ? ZOOKEEPER_PORT : undefined);
    if (address === undefined || address.port === 0 || (path !== undefined && !isZooKeeper)) {
      throw new TypeError(`"${text}" is not a node address: use HOST:PORT, such as 127.0.0.1:7002`);
    }
    return formatAddress(address);
  });
  const [chroot = "", second] = new Set(parts.flatMap(({ path }) => path ?? []));
  if (second !== undefined) throw new TypeError(`give one chroot, not ${chroot} and ${second}`);
  if (chroot !== "" && !isValidPath(chroot))
    throw new TypeError(`the chroot ${chroot} is not a path`);
  return { protocol, endpoints, isSecure: scheme === "https", chroot };
}

/** What the user can do if no node answers at the endpoints. */
export function adviceFor(endpoints: readonly string[]): string | undefined {
  return endpoints.join(",") === LOCAL ? "start them with `npx quorate up`" : undefined;
}
