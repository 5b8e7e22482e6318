/**
 * Backs up and restores the services that keep their data outside of the replicated logs, such as a blockchain. A
 * backup stores such data in the same frames as a group's snapshot, so it is checked, counted and streamed in the same
 * way. Only the service itself can read the pieces.
 */

import type { GroupState, SavedState } from "@quorate/host";
import type { PreparedService, Service } from "@quorate/service";

import { catalogue, load } from "../catalogue.ts";

/** Thrown if a service cannot provide its data. The backup is then refused, because it would be incomplete. */
export class NotSaved extends Error {}

export function keepsOwnData({ independence }: Service): boolean {
  return independence !== undefined;
}

/**
 * Opens the data that a service keeps outside of the replicated logs, for a backup. Returns undefined if the service
 * has no such data to back up.
 * @param running - The service on this node, or undefined while it has failed.
 * @throws NotSaved
 */
export async function openOwnData(
  { name, groupId: id }: Service,
  running: PreparedService | undefined,
  mayBeStale: boolean,
): Promise<SavedState | undefined> {
  if (running === undefined) throw new NotSaved(`${name} is not running on this node: use another`);
  const opened = await running.openBackup?.(mayBeStale);
  if (typeof opened === "string") throw new NotSaved(opened);
  // The backup format requires a consensus engine and a term. This data has neither, so these are placeholders that a
  // restore ignores.
  return opened && { ...opened, id, name, engine: "raft", term: 0 };
}

/**
 * Lets each service with its own data restore it into `dataDir`, and passes all other groups through.
 * @param hints - Receives the services' advice for the operator.
 */
export async function* restoringOwnData(
  groups: AsyncIterable<GroupState>,
  dataDir: string,
  hints: string[],
): AsyncGenerator<GroupState, void> {
  for await (const group of groups) {
    const service = catalogue.filter(keepsOwnData).find(({ groupId }) => groupId === group.id);
    if (service === undefined) yield group;
    else hints.push(await (await load(service)).restore!(dataDir, group.pieces));
  }
}
