/**
 * The identity of a server: its ensemble and its member name. A new server queries the others in its `zoo.cfg` at their
 * election ports. If one of them answers, the server joins that ensemble; otherwise it founds one with the others.
 *
 * The others may be down although their ensemble exists. So the result is final, and stored beside the data, only when
 * the server has a leader; until then each start repeats the query. A founder without a quorum accepts no writes.
 */

import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { get as getSecurely } from "node:https";
import { isIP } from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";

import type { HostTls } from "@quorate/host";
import { json, type Route } from "@quorate/http";
import type { NodeId } from "@quorate/kernel";
import { type Address, formatAddress, parseAddress } from "@quorate/net";

import { type ConfiguredServer, hasWildcards, peerAddressOf } from "../configured-servers.ts";
import { ZooConfigError } from "./config-error.ts";
import { memberName, nextName } from "./member-names.ts";
import type { ZooConfig } from "./zoo-config.ts";

/** The answer of a server at its election port. */
export interface EnsembleInfo {
  readonly founders: readonly NodeId[];
  readonly removed: readonly NodeId[];
  /** `host:port` for other members, by name. */
  readonly members: Readonly<Record<NodeId, string>>;
}

/** A server as a member of its ensemble. */
export interface Membership {
  readonly name: NodeId;
  readonly founders: readonly NodeId[];
  /** Addresses for other members, this one included. */
  readonly members: Readonly<Record<NodeId, string>>;
  /** No other server has answered, so the founders are those of `zoo.cfg`. */
  readonly isAssumed?: boolean;
  /** The answer from which the server has its name, if it has queried the others at this start. */
  readonly source?: EnsembleInfo;
}

/** What a server retains when it starts again in the same process. */
export interface Retained {
  /** Servers to query besides those in `zoo.cfg`. */
  readonly servers: readonly ConfiguredServer[];
  /** Counts as one of the answers, so that a server that has found an ensemble does not found another one. */
  readonly info: EnsembleInfo | undefined;
}

const ROUTE = "/ensemble";
const ANSWER_MS = 1000;
/** HTTP's "Service Unavailable". */
const NOT_YET = 503;

/**
 * What {@link findMembership} requests.
 * @param info - Undefined without a final membership.
 * @param source - Until then the server passes on this answer, since a `zoo.cfg` may list only removed servers.
 */
export function ensembleRoutes(
  info: () => EnsembleInfo | undefined,
  source?: EnsembleInfo,
): ReadonlyMap<string, Route> {
  const answer = () => {
    const known = info();
    return known === undefined ? json(NOT_YET, source ?? {}) : json(200, known);
  };
  return new Map([[ROUTE, { method: "GET", answer }]]);
}

/** @throws ZooConfigError if the stored membership cannot be read, or is that of another server. */
export async function findMembership(config: ZooConfig, retained?: Retained): Promise<Membership> {
  const file = fileOf(config);
  if (!existsSync(file)) return determine(config, retained);
  const stored = withAddresses(config, read(file));
  if (config.servers.length > 0 && memberName(config.id, [stored.name]) === undefined) {
    const own = Number.parseInt(stored.name, 10);
    throw new ZooConfigError(
      `${config.dataDir} has the data of server ${own}, not of server ${config.id}: use the number ${own} in myid and zoo.cfg`,
    );
  }
  if (retained === undefined) return stored;
  // Servers that were removed together with this one cannot report its removal at their peer ports.
  const found = await determine(config, retained);
  if (found.source?.removed.includes(stored.name) !== true) return stored;
  forgetMembership(config);
  return found;
}

/** Whether the membership is final. */
export function hasMembership(config: ZooConfig): boolean {
  return existsSync(fileOf(config));
}

/** The server has a leader, so its membership is final. */
export function storeMembership(config: ZooConfig, { name, founders, members }: Membership): void {
  const file = fileOf(config);
  const aside = `${file}.tmp`;
  writeFileSync(aside, `${JSON.stringify({ name, founders, members })}\n`, { flush: true });
  renameSync(aside, file);
}

/** The ensemble has removed this server: it joins under its next name when it is added again. */
export function forgetMembership(config: ZooConfig): void {
  rmSync(fileOf(config), { force: true });
}

/** Whether a server answers at its election port, as a member or while it waits to be added. */
export async function isRunning(
  { host, electionPort }: ConfiguredServer,
  tls: HostTls | undefined,
): Promise<boolean> {
  const address = { host, port: electionPort };
  // A server that has just been removed closes its ports for half a second.
  const again = (): Promise<IncomingMessage> => pause(ANSWER_MS).then(() => query(address, tls));
  const response = await query(address, tls)
    .catch(again)
    .catch(() => undefined);
  response?.destroy();
  return response !== undefined;
}

async function determine(config: ZooConfig, retained: Retained | undefined): Promise<Membership> {
  const { id, servers, quorumTls: tls } = config;
  const own = servers.find((server) => server.id === id);
  // A single server needs no peer port, but the host requires an address.
  const address = own === undefined ? "127.0.0.1:0" : peerAddressOf(own);
  const others = [...servers, ...(retained?.servers ?? [])].filter((server) => server.id !== id);
  const answers = others.map(({ host, electionPort }) => ask({ host, port: electionPort }, tls));
  // A name is added to the members and later moves to the removed ones. Both steps increase this number.
  const known = (answer: EnsembleInfo): number =>
    Object.keys(answer.members).length + 2 * answer.removed.length;
  const [info] = [...(await Promise.all(answers)), retained?.info]
    .filter((answer) => answer !== undefined)
    .toSorted((a, b) => known(b) - known(a));
  if (info !== undefined) {
    const name = nextName(id, info.removed);
    const members = { ...info.members, [name]: address };
    return { name, founders: info.founders, members, source: info };
  }
  const voters = servers.filter(({ isObserver }) => !isObserver);
  const founders = voters.length === 0 ? [`${id}`] : voters.map((server) => `${server.id}`);
  const members = servers.map((server) => [`${server.id}`, peerAddressOf(server)]);
  return {
    name: `${id}`,
    founders,
    members: { ...Object.fromEntries(members), [id]: address },
    isAssumed: true,
  };
}

/** Undefined if no server of this kind answers. */
async function ask(address: Address, tls: HostTls | undefined): Promise<EnsembleInfo | undefined> {
  try {
    // Of the same release, or refused when the server connects.
    const body = JSON.parse(await text(await query(address, tls))) as EnsembleInfo;
    if (!("founders" in body)) return undefined;
    // A server reports its own address as in its `zoo.cfg`, possibly with `0.0.0.0`.
    const members = [...addressesOf(body)].map(([name, at]) => {
      return [
        name,
        formatAddress(hasWildcards([at]) ? { ...at, host: address.host } : at),
      ] as const;
    });
    return { ...body, members: Object.fromEntries(members) };
  } catch {
    return undefined;
  }
}

function query({ host, port }: Address, tls: HostTls | undefined): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    // Against DNS rebinding, a port on loopback rejects other names in this header. TLS still checks `host`.
    const names = { headers: { Host: "localhost" }, servername: isIP(host) === 0 ? host : "" };
    const options = { host, port, path: ROUTE, agent: false, timeout: ANSWER_MS, ...names };
    const request =
      tls === undefined ? get(options, resolve) : getSecurely({ ...tls, ...options }, resolve);
    request.once("error", reject);
    request.once("timeout", () => request.destroy(new Error("no answer")));
  });
}

function read(file: string): Membership {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as Membership;
  } catch (error) {
    const remedy = "delete it and start again while the other servers run";
    throw new ZooConfigError(`${file} is damaged (${(error as Error).message}): ${remedy}`);
  }
}

/** Addresses in `zoo.cfg` may have changed since. */
function withAddresses({ servers }: ZooConfig, membership: Membership): Membership {
  const members = { ...membership.members };
  for (const server of servers) {
    members[memberName(server.id, Object.keys(members)) ?? `${server.id}`] = peerAddressOf(server);
  }
  return { ...membership, members };
}

function fileOf({ dataDir }: ZooConfig): string {
  return path.join(dataDir, "quorate-member.json");
}

/** Addresses as the host takes them. */
export function addressesOf({ members }: Pick<Membership, "members">): Map<NodeId, Address> {
  return new Map(Object.entries(members).map(([name, address]) => [name, parseAddress(address)!]));
}
