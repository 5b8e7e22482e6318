/**
 * The place of a server in a cluster. A `zoo.cfg` does not say whether its server founds an ensemble or joins one, so a
 * new server reads the status of the others. If one belongs to an ensemble, it joins that; otherwise it founds one.
 *
 * The others may be down although their ensemble exists. So the place is final, and saved, only when the server has a
 * leader. A founder without a quorum accepts no writes.
 */

import { createHash } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import path from "node:path";
import { json } from "node:stream/consumers";

import { parseAddress } from "@quorate/net";
import type { Member } from "@quorate/service";

import { type ConfiguredServer, hasWildcards } from "../ensemble/configured-servers.ts";
import { getStatus } from "../ensemble/election-port.ts";
import { memberName, nextName, serverId } from "../ensemble/member-names.ts";
import { ZooConfigError } from "./config-error.ts";
import type { ZooConfig } from "./zoo-config.ts";

interface Cluster {
  readonly clusterToken: string;
  readonly founders: readonly Member[];
  readonly members: readonly Member[];
}

/** A cluster as another server reports it. */
interface Found extends Cluster {
  readonly removed: readonly string[];
  /** False for a server that waits to be added, and only passes on what it has found. */
  readonly hasLog: boolean;
}

export interface Place extends Cluster {
  readonly name: string;
  /** The node's directory. */
  readonly dataDir: string;
  readonly isSaved: boolean;
  /** The report from which the server has this place, if any. */
  readonly source?: Found;
}

/** What a server retains when it starts again in the same process. */
export interface Retained {
  /** Servers to query besides those in `zoo.cfg`, which may all have been removed. */
  readonly servers: readonly ConfiguredServer[];
  /** Counts as one of the reports, so that a server that has found an ensemble does not found another one. */
  readonly source: Found | undefined;
}

/** The part of a node's status that is read here. */
interface Status {
  readonly name: string;
  readonly reason: string;
  readonly clusterToken: string;
  readonly founders: readonly { readonly name: string; readonly peer: string }[];
  readonly members: Status["founders"];
  readonly removed: readonly string[];
  readonly groups: readonly { readonly lastIndex: number }[];
}

/** A founder's directory has no name in it. So a server that was wrong to assume that role joins with an empty one. */
const DIRECTORY = /^quorate(?:-(\d+(?:\+\d+)?))?$/;
const FIXED_GROUPS =
  "group.N and weight.N cannot change: restore them, or export the tree and import it into a new ensemble";

/**
 * The final place of a server, with the addresses that `zoo.cfg` has now; undefined if there is none.
 * @param read - Returns the cluster that a node has saved in a directory.
 * @throws ZooConfigError if it is that of another server, or has other groups.
 */
export function savedPlace(
  config: ZooConfig,
  read: (dataDir: string) => Cluster | undefined,
): Place | undefined {
  const { id, dataLogDir, servers } = config;
  for (const directory of existsSync(dataLogDir) ? readdirSync(dataLogDir) : []) {
    const dataDir = path.join(dataLogDir, directory);
    const saved = DIRECTORY.test(directory) ? read(dataDir) : undefined;
    if (saved === undefined) continue;
    const founders = namesOf(saved.founders);
    const name = DIRECTORY.exec(directory)![1] ?? memberName(id, founders) ?? founders[0]!;
    if (servers.length > 0 && serverId(name) !== id) {
      throw new ZooConfigError(
        `${dataDir} has the data of server ${name}, not of server ${id}: use its number in myid and zoo.cfg`,
      );
    }
    if (!hasSameGroups(config, saved)) throw otherEnsemble(dataDir);
    const listed = servers.map((server) =>
      memberOf(server, memberName(server.id, namesOf(saved.members))),
    );
    return { ...saved, name, dataDir, isSaved: true, members: merged(saved.members, listed) };
  }
  return undefined;
}

/** Queries the other servers. @throws ZooConfigError if the groups contain other servers than the founders. */
export async function queryPlace(config: ZooConfig, retained?: Retained): Promise<Place> {
  const { id, servers, groups, file } = config;
  const others = [...servers, ...(retained?.servers ?? [])].filter((server) => server.id !== id);
  const reports = await Promise.all(others.map((server) => ask(config, server)));
  const source = latestOf([...reports, retained?.source].filter((each) => each !== undefined));
  const name = nextName(id, source?.removed ?? []);
  const own = servers.find((server) => server.id === id);
  const self = own === undefined ? { name, host: "127.0.0.1", port: 0 } : memberOf(own, name);
  const voters = servers.filter(({ isObserver }) => !isObserver).map((each) => memberOf(each));
  const founders = source?.founders ?? (voters.length === 0 ? [self] : voters);
  const names = namesOf(founders);
  const grouped = groups?.hierarchy.flat().map(({ node }) => node) ?? names;
  if (grouped.toSorted().join() !== names.join()) {
    throw new ZooConfigError(
      `${file}: the ensemble was founded by the servers ${names.join(", ")}; ${FIXED_GROUPS}`,
    );
  }
  return {
    name,
    dataDir: path.join(config.dataLogDir, names.includes(name) ? "quorate" : `quorate-${name}`),
    clusterToken:
      source && hasSameGroups(config, source)
        ? source.clusterToken
        : `zookeeper${groupsTag(config)}`,
    founders,
    members: merged(source?.members ?? founders, [self]),
    isSaved: false,
    ...(source && { source }),
  };
}

/** The error for a directory with the identity of another cluster. */
export function otherEnsemble(dataDir: string): ZooConfigError {
  return new ZooConfigError(
    `${dataDir} has the data of an ensemble with other founders, groups or weights; ${FIXED_GROUPS}`,
  );
}

/** Undefined if the server does not answer, is still reading its log, or only assumes that it is a founder. */
async function ask(config: ZooConfig, server: ConfiguredServer): Promise<Found | undefined> {
  const parse = ({ name, peer }: Status["founders"][number]): Member => {
    const address = parseAddress(peer)!;
    // A server reports its own address as in its `zoo.cfg`, possibly with `0.0.0.0`.
    return { name, ...address, ...(hasWildcards([address]) && { host: server.host }) };
  };
  try {
    // Any other answer causes an error below.
    const status = (await json(await getStatus(server, config.quorumTls))) as Status;
    const { name, reason, clusterToken, removed } = status;
    const founders = status.founders.map(parse);
    const hasLog = status.groups[0]!.lastIndex > 0;
    if (reason.endsWith("starting") || (!hasLog && namesOf(founders).includes(name)))
      return undefined;
    const members = status.members.filter((each) => hasLog || each.name !== name).map(parse);
    return { clusterToken, founders, members, removed: [...removed], hasLog };
  } catch {
    return undefined;
  }
}

function latestOf(reports: readonly Found[]): Found | undefined {
  // A name is added to the members and later moves to the removed ones. Both steps increase this number.
  const changes = ({ members, removed }: Found): number => members.length + 2 * removed.length;
  const sorted = reports.toSorted((a, b) => changes(b) - changes(a));
  // An observer without a log may have assumed other founders.
  const certain = sorted.find(({ hasLog }) => hasLog);
  return sorted.find(
    ({ founders }) => namesOf(founders).join() === namesOf(certain?.founders ?? founders).join(),
  );
}

/** Quorums of other groups or weights may not intersect, so the cluster's token contains their hash. */
function groupsTag({ groups }: ZooConfig): string {
  if (groups === undefined) return "";
  return `-groups-${createHash("sha256").update(groups.lines.join("\n")).digest("hex").slice(0, 16)}`;
}

function hasSameGroups(config: ZooConfig, { clusterToken }: Cluster): boolean {
  return (/-groups-[0-9a-f]{16}/.exec(clusterToken)?.[0] ?? "") === groupsTag(config);
}

/** Each of the `newer` members replaces those with its name or address. */
function merged(members: readonly Member[], newer: readonly Member[]): readonly Member[] {
  const isReplaced = ({ name, host, port }: Member): boolean =>
    newer.some((each) => each.name === name || (each.host === host && each.port === port));
  return [...members.filter((member) => !isReplaced(member)), ...newer];
}

function memberOf({ id, host, peerPort: port }: ConfiguredServer, name: string = `${id}`): Member {
  return { name, host, port };
}

function namesOf(members: readonly Member[]): readonly string[] {
  return members.map(({ name }) => name).toSorted();
}
