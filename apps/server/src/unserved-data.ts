/**
 * Decides what happens to stored data that no running service would serve. Going on without it would hide it from
 * clients and from backups, so the node refuses to start, unless the operator has left out its service on purpose.
 */

import type { UnservedData } from "@quorate/host";

import { serviceOfGroup } from "./catalogue.ts";

/** The ids from this one on belong to the state machines of an application that embeds a node. */
export const FIRST_APPLICATION_ID = 100;

/** The former `transactions` service kept its decisions under this id, and its key spaces under the next eight. */
export const LEDGER_ID = 20;

/**
 * A chain that ran in a cluster has left records under these ids, of which the last was its list of members. Its store
 * decides whether a node may start: see chain/chain-place.ts.
 */
const CHAIN_IDS: ReadonlySet<number> = new Set([30, 31, 32, 99]);

export function isKeyspace(id: number): boolean {
  return id > LEDGER_ID && id <= LEDGER_ID + 8;
}

/** Describes a group that no service of this release can read, and says what to do. Returns undefined for any other. */
export function unknownGroup(id: number): string | undefined {
  if (id === LEDGER_ID || isKeyspace(id)) {
    return "holds data of the transactions service, which this release no longer has: start the cluster with the release and the settings that wrote it (without ethereum, if its chain has moved), take a backup, and give that to quorate restore of this release";
  }
  if (id >= FIRST_APPLICATION_ID || CHAIN_IDS.has(id) || serviceOfGroup(id) !== undefined) return undefined;
  return `holds data of a service that this release does not know (group ${id}): use the later release that wrote it`;
}

/**
 * Returns why a node must not start on a directory with this data, or undefined if it may.
 * @param hasChosen - Whether the node's own settings list its services.
 */
export function refusalOf({ ids, empty }: UnservedData, hasChosen: boolean): string | undefined {
  const unknown = ids.map(unknownGroup).find((reason) => reason !== undefined);
  if (unknown !== undefined) return unknown;
  const names = ids.filter((id) => !CHAIN_IDS.has(id)).flatMap((id) => serviceOfGroup(id)?.name ?? []);
  const services = [...new Set(names)].join(" and ");
  if (services !== "" && !hasChosen) {
    return `holds data of ${services}, which this node does not run: list the services that you want in --services. One that you leave out of that list keeps its data, but is neither served nor backed up`;
  }
  if (ids.every((id) => id < FIRST_APPLICATION_ID)) return undefined;
  // A program that only lacks a state may start, or a deployment that has added one could not be rolled back.
  const added = empty.find(({ id }) => id >= FIRST_APPLICATION_ID);
  if (added !== undefined) {
    return `holds a state that this program does not replicate, and "${added.name}" would begin empty beside it: if you have renamed the state, give it its earlier name. If "${added.name}" is new, keep calling replicate for the earlier state too`;
  }
  return hasChosen ? undefined : "holds a state of a program that calls replicate: start that program";
}
