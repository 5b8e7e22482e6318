/**
 * Translates the `server.N` lines of a `zoo.cfg` into a node's name, founders and members. A `zoo.cfg` does not say
 * whether its server founds an ensemble or joins one, and neither does this file: the admission process decides that.
 */

import { existsSync } from "node:fs";
import path from "node:path";

import { readAdmissionState } from "@quorate/host";
import type { Member } from "@quorate/service";

import type { ConfiguredServer } from "../ensemble/configured-servers.ts";
import { memberName, serverId } from "../ensemble/member-names.ts";
import { ZooConfigError } from "./config-error.ts";
import type { ZooConfig } from "./zoo-config.ts";

export interface ServerPlacement {
  readonly name: string;
  /** The node's directory. */
  readonly dataDir: string;
  readonly clusterToken: string;
  /**
   * The servers with which an empty directory would found an ensemble. They are sorted. A server that is not among them
   * can only join.
   */
  readonly founders: readonly string[];
  readonly members: readonly Member[];
  /**
   * The `group.N` and `weight.N` lines.
   * Servers with different lines cannot found an ensemble together, because their quorums might not intersect.
   */
  readonly foundingSettings: string;
}

export const FIXED_GROUPS =
  "with group.N and weight.N the participants cannot change: restore the lines, or convert the data of a server back, and copy it to all";
/**
 * Name of a marker file in `dataDir`. With `db.autocreate=false`, only a server that has this file founds an ensemble.
 */
export const INITIALIZE = "initialize";

export function nodeDirectory({ dataLogDir }: ZooConfig): string {
  return path.join(dataLogDir, "quorate");
}

/**
 * @param name - The server's member name. It is the number, unless a server with that number was removed, or the data
 *   comes from a backup.
 * @param saved - The cluster that the node has saved in its directory. The addresses in `zoo.cfg` take precedence.
 * @throws ZooConfigError if the directory belongs to another server, or to an ensemble with other quorum groups.
 */
export function placeOf(
  config: ZooConfig,
  clusterToken: string,
  name: string = `${config.id}`,
  saved?: Pick<ServerPlacement, "founders" | "members">,
): ServerPlacement {
  const { id, servers, groups, file } = config;
  const dataDir = nodeDirectory(config);
  if (servers.length > 0 && serverId(name) !== id) {
    throw new ZooConfigError(
      `${dataDir} has the data of server ${name}, not of server ${id}: use its number in myid and zoo.cfg`,
    );
  }
  const names = [name, ...(saved?.members ?? []).map((member) => member.name)];
  const alone = [{ name, host: "127.0.0.1", port: 0 }];
  const listed = servers.map((server) => memberOf(server, memberName(server.id, names)));
  const members = merged(saved?.members ?? (servers.length === 0 ? alone : []), listed);
  const voters = servers.filter(({ isObserver }) => !isObserver).map((server) => `${server.id}`);
  const founders = (saved?.founders ?? (voters.length === 0 ? [name] : voters)).toSorted();
  const place = { name, dataDir, clusterToken, members, founders, foundingSettings: groups?.lines.join("\n") ?? "" };
  checkGroups(place);
  const grouped = groups?.hierarchy.flat().map(({ node }) => node) ?? founders;
  if (grouped.toSorted().join() !== founders.join()) {
    throw new ZooConfigError(
      `${file}: the ensemble was founded by the servers ${founders.join(", ")}; ${FIXED_GROUPS}`,
    );
  }
  return place;
}

/** Whether a server without any data may found an ensemble. */
export function mayBeginEmpty({ createsTree, dataDir }: ZooConfig): boolean {
  return createsTree || existsSync(path.join(dataDir, INITIALIZE));
}

/** @throws ZooConfigError if the directory belongs to an ensemble with other quorum groups or weights. */
export function checkGroups({ dataDir, foundingSettings }: ServerPlacement): void {
  if ((readAdmissionState(dataDir)?.cluster?.origin.settings ?? foundingSettings) === foundingSettings) return;
  throw new ZooConfigError(`${dataDir} has the data of an ensemble with different groups or weights; ${FIXED_GROUPS}`);
}

/** Merges two member lists. Each of the `newer` members replaces any member with the same name or address. */
function merged(members: readonly Member[], newer: readonly Member[]): readonly Member[] {
  const isReplaced = ({ name, host, port }: Member): boolean =>
    newer.some((each) => each.name === name || (each.host === host && each.port === port));
  return [...members.filter((member) => !isReplaced(member)), ...newer];
}

function memberOf({ id, host, peerPort: port }: ConfiguredServer, name: string = `${id}`): Member {
  return { name, host, port };
}
