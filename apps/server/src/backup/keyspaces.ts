/**
 * Chooses what a restore takes from a backup. The former `transactions` service had key spaces, which are stores in
 * etcd's format. A cluster has only one such store now, so each key space becomes the etcd of a cluster of its own.
 */

import { etcd } from "@quorate/etcd/service";
import { ServerError } from "@quorate/service/settings";

import { isKeyspace, LEDGER_ID, unknownGroup } from "../unserved-data.ts";

interface Named {
  readonly id: number;
  readonly name: string;
}

const PREFIX = "keyspace-";

/**
 * Checks that the restore leaves out no keys without having been told so.
 * @param keyspace - The value of `--keyspace`.
 * @throws ServerError
 */
export function checkGroups(groups: readonly Named[], keyspace: string | undefined): void {
  const refuse = (reason: string): never => {
    throw new ServerError({ code: "settings", reason: `the backup ${reason}` });
  };
  for (const { id } of groups) {
    const unknown = id === LEDGER_ID || isKeyspace(id) ? undefined : unknownGroup(id);
    if (unknown !== undefined) refuse(unknown);
  }
  const names = groups.filter(({ id }) => isKeyspace(id)).map(({ name }) => name.slice(PREFIX.length));
  if (names.length === 0) {
    if (keyspace !== undefined) refuse("has no key spaces: leave out --keyspace");
  } else if (keyspace !== etcd.name && !names.some((name) => name === keyspace)) {
    refuse(
      `has the key spaces ${names.join(", ")}, and a cluster now has only etcd's. Restore each into a cluster of its own, whose etcd then has its keys, as in --keyspace ${names[0]}. With --keyspace etcd, you get etcd's own keys and the other services`,
    );
  }
}

/** Returns a backup's group as the new cluster has it, or undefined if that cluster does not get it. */
export function chosenGroup<Group extends Named>(group: Group, keyspace: string = etcd.name): Group | undefined {
  if (keyspace === etcd.name) return group.id === LEDGER_ID || isKeyspace(group.id) ? undefined : group;
  const isChosen = isKeyspace(group.id) && group.name === PREFIX + keyspace;
  return isChosen ? { ...group, id: etcd.groupId, name: etcd.name } : undefined;
}

/** Applies {@link chosenGroup} to the groups while they are read. */
export async function* chosenGroups<
  Group extends Named & { readonly pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array> },
>(groups: AsyncIterable<Group>, keyspace: string | undefined): AsyncGenerator<Group, void> {
  for await (const group of groups) {
    const chosen = chosenGroup(group, keyspace);
    if (chosen !== undefined) yield chosen;
    // The next group begins only after this one's last piece.
    else for await (const _ of group.pieces);
  }
}

/** Returns the services of the restored cluster. */
export function chosenServices(services: readonly string[], keyspace: string = etcd.name): readonly string[] {
  return keyspace === etcd.name ? services : [etcd.name];
}
