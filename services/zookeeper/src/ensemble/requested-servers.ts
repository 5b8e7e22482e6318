/** The new members that a client's `reconfig` requests, derived from the current configuration. */

import { type ConfiguredServer, hasValidAddresses, parseLines, serversIn } from "./configured-servers.ts";
import type { Reconfiguration } from "../gateway/connection.ts";

/**
 * Returns all servers after a change, sorted by number, or undefined if the change is invalid.
 * @param config - The data of `/zookeeper/config`.
 */
export function serversAfter(
  config: string,
  { joining, leaving, members }: Reconfiguration,
): readonly ConfiguredServer[] | undefined {
  const present = serversIn(config);
  // Ignore a `version=` line, because `reconfig -file` may send back the output of `config`, which ends with one.
  const all = itemsOf(members).filter((line) => !line.startsWith("version="));
  // As in ZooKeeper, `joining` and `leaving` are ignored if the request has a full list of members.
  const isBulk = all.length > 0;
  const removed = isBulk ? [] : itemsOf(leaving).map(Number);
  const named = parseLines(isBulk ? all : itemsOf(joining));
  if (named === undefined || removed.some((id) => !Number.isInteger(id))) return undefined;
  if (new Set(named.map(({ id }) => id)).size < named.length) return undefined;
  if (!named.every((server) => isValid(server, present))) return undefined;
  // As in ZooKeeper, a server that is both leaving and joining stays, with its new line.
  const staying = isBulk ? [] : present.filter(({ id }) => !removed.includes(id));
  const servers = [...staying.filter(({ id }) => !has(named, id)), ...named];
  return servers.toSorted((a, b) => a.id - b.id);
}

function itemsOf(list: string): readonly string[] {
  return list
    .split(/[,\n]/)
    .map((item) => item.trim())
    .filter(Boolean);
}

function isValid(server: ConfiguredServer, present: readonly ConfiguredServer[]): boolean {
  const { id, peerPort, electionPort, client } = server;
  // Refuse to drop the client address from a member's `server.N` line. The member would be left without a client port,
  // because `clientPort` was removed from its `zoo.cfg` when the line got an address.
  const hadClient = present.some((member) => member.id === id && member.client !== undefined);
  if (hadClient && client === undefined) return false;
  return Number.isSafeInteger(id) && peerPort !== electionPort && hasValidAddresses(server);
}

function has(servers: readonly ConfiguredServer[], id: number): boolean {
  return servers.some((server) => server.id === id);
}
