/** The addresses of a cluster, as texts in several forms. */

import { formatAddress, parseAddress } from "@quorate/net";

/** A cluster that `quorate up` has started on this machine. */
const LOCAL = "127.0.0.1:7002,127.0.0.1:7022,127.0.0.1:7042";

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
}

/**
 * Reads `HOST:PORT`, with or without a scheme such as `https://`: one, a list, or several with commas. Default:
 * `QUORATE_ENDPOINTS`, or a cluster on this machine.
 * @throws TypeError
 */
export function readAddresses(given: string | readonly string[] | undefined): Addresses {
  const source = given ?? process.env["QUORATE_ENDPOINTS"] ?? LOCAL;
  const texts = [source].flat().join(",").split(",");
  const schemes = new Set<string>();
  const endpoints = texts.map((text) => {
    const [, scheme, rest = ""] = /^(?:(\w+):\/\/)?(.*?)\/?$/.exec(text.trim()) ?? [];
    const address = parseAddress(rest);
    if (address === undefined || address.port === 0) {
      throw new TypeError(`"${text}" is not a node address: use HOST:PORT, such as 127.0.0.1:7002`);
    }
    if (scheme !== undefined) schemes.add(scheme);
    return formatAddress(address);
  });
  // It may precede only the first address.
  const [scheme = "http", other] = schemes;
  if (other !== undefined) {
    throw new TypeError(`give either ${scheme}:// or ${other}:// for all nodes`);
  }
  if (!Object.hasOwn(PROTOCOLS, scheme)) {
    const known = Object.keys(PROTOCOLS).map((each) => `${each}://`);
    throw new TypeError(`${scheme}:// is not supported: use ${known.join(", ")}`);
  }
  const protocol = PROTOCOLS[scheme as keyof typeof PROTOCOLS];
  return { protocol, endpoints, isSecure: scheme === "https" };
}

/** What the user can do if no node answers at the endpoints. */
export function adviceFor(endpoints: readonly string[]): string | undefined {
  return endpoints.join(",") === LOCAL ? "start them with `npx quorate up`" : undefined;
}
