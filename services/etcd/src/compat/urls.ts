/** The URLs in etcd's settings: those at which a member listens, and those at which the others reach it. */

import { createHash } from "node:crypto";
import os from "node:os";

import { formatAddress, parseUrl, type ServerUrl } from "@quorate/net";
import type { Member } from "@quorate/service";

import type { EtcdOptions } from "./options.ts";
import { usage } from "./usage.ts";

export interface MemberUrls {
  readonly clients: readonly ServerUrl[];
  /** Separate URLs for HTTP requests. If there are any, the client URLs serve only gRPC. */
  readonly http: readonly ServerUrl[];
  readonly metrics: readonly ServerUrl[];
  readonly peers: readonly ServerUrl[];
  /**
   * The URL at which the other members reach this member. Its scheme also decides whether this member uses TLS to
   * connect to them.
   */
  readonly advertised: ServerUrl;
  /** `--initial-cluster`, with names as {@link nodeName} returns them. */
  readonly cluster: readonly (Member & ServerUrl)[];
}

const ONE_URL = "members connect to only one, so keep one that all of them reach";

/**
 * Reads the member's URLs from etcd's flags, with etcd's defaults.
 * @throws ServerError if a URL is invalid, or if a member has several peer URLs.
 */
export function urlsOf(options: EtcdOptions, name: string): MemberUrls {
  const read = (flag: string, ...usual: readonly string[]): readonly ServerUrl[] => {
    const texts = options.get(flag) === undefined ? usual : options.list(flag);
    return texts.map((text) => urlIn(flag, text));
  };
  const peers = read("listen-peer-urls", "http://localhost:2380");
  const listed = clusterIn(options);
  const [first, ...further] = read("initial-advertise-peer-urls");
  if (further.length > 0) throw usage(`--initial-advertise-peer-urls has several URLs: ${ONE_URL}`);
  const advertised = first ?? listed.find((member) => member.name === nodeName(name)) ?? peers[0]!;
  return {
    clients: read("listen-client-urls", "http://localhost:2379").map(forListening),
    http: read("listen-client-http-urls").map(forListening),
    metrics: read("listen-metrics-urls").map(forListening),
    peers: peers.map(forListening),
    advertised,
    cluster: listed.length > 0 ? listed : [{ ...advertised, name: nodeName(name) }],
  };
}

/**
 * Converts an etcd member name to a node name for the replicated log. etcd allows any text, so a name that is not a
 * valid node name is hashed. Clients still see the original name.
 */
export function nodeName(name: string): string {
  if (/^[A-Za-z0-9][\w.-]{0,62}$/.test(name)) return name;
  return `member-${createHash("sha256").update(name).digest("hex").slice(0, 12)}`;
}

/** The members as a value of `--cluster`. */
export function listOf(cluster: readonly Member[]): string {
  return cluster.map((member) => `${member.name}=${formatAddress(member)}`).join(",");
}

/**
 * Whether a client can connect to a URL. Scripts often advertise the listening address, such as 0.0.0.0, which clients
 * cannot use.
 */
export function isReachable({ host, port }: ServerUrl): boolean {
  return port > 0 && host !== "0.0.0.0" && host !== "::";
}

/**
 * Parses a URL from the value of `flag`.
 * @throws ServerError if the text is not a supported URL.
 */
export function urlIn(flag: string, text: string): ServerUrl {
  const url = parseUrl(text.trim());
  if (url !== undefined) return url;
  throw usage(`--${flag}: "${text}" must be http://HOST:PORT or unix://PATH, or https or unixs`);
}

/**
 * Returns the URL to listen on. As in Go, `localhost` means 127.0.0.1, and 0.0.0.0 also covers IPv6 if the machine has
 * it.
 */
function forListening(url: ServerUrl): ServerUrl {
  if (url.host === "localhost") return { ...url, host: "127.0.0.1" };
  if (url.host !== "0.0.0.0") return url;
  const addresses = Object.values(os.networkInterfaces()).flat();
  return addresses.some((each) => each?.family === "IPv6") ? { ...url, host: "::" } : url;
}

/** Parses `--initial-cluster`, which has the form `n1=http://HOST:PORT,…`. */
function clusterIn(options: EtcdOptions): MemberUrls["cluster"] {
  const members = new Map<string, ServerUrl>();
  for (const part of options.list("initial-cluster").filter((each) => each !== "")) {
    const equals = part.indexOf("=");
    const name = nodeName(part.slice(0, Math.max(0, equals)));
    const url = urlIn("initial-cluster", part.slice(equals + 1));
    if (members.has(name)) throw usage(`--initial-cluster has several URLs for ${name}: ${ONE_URL}`);
    members.set(name, url);
  }
  return Array.from(members, ([name, url]) => ({ name, ...url }));
}
