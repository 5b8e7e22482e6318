/** The new members that a client's `reconfig` requests, derived from the current configuration. */

import {
  type ChangeProblem,
  type Configuration,
  members as membersOf,
  type MembershipChange,
  traitsOf,
} from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";
import { formatAddress } from "@quorate/net";

import {
  type ConfiguredServer,
  hasValidAddresses,
  hasWildcards,
  lineOf,
  parseLines,
  serversIn,
} from "../configured-servers.ts";
import type { Reconfiguration } from "../gateway/client.ts";
import { Code } from "../tree/errors.ts";
import { memberName, nextName } from "./member-names.ts";

export interface MembershipPlan {
  readonly joining: readonly ConfiguredServer[];
  readonly leaving: readonly number[];
  /** Present members with another role or address. */
  readonly changed: readonly ConfiguredServer[];
  /** All members after the change. */
  readonly servers: readonly ConfiguredServer[];
}

/** @param config - The data of `/zookeeper/config`. Returns undefined if the change is invalid. */
export function planReconfiguration(
  config: string,
  { joining, leaving, members }: Reconfiguration,
): MembershipPlan | undefined {
  const present = serversIn(config);
  // The output of `config`, which `reconfig -file` may send back, ends with a version.
  const all = itemsOf(members).filter((line) => !line.startsWith("version="));
  const removed = itemsOf(leaving).map(Number);
  const isBulk = all.length > 0;
  if (isBulk && itemsOf(joining).length + removed.length > 0) return undefined;
  const named = parseLines(isBulk ? all : itemsOf(joining));
  if (named === undefined || removed.some((id) => !Number.isInteger(id))) return undefined;
  if (new Set(named.map(({ id }) => id)).size < named.length) return undefined;
  if (!named.every((server) => isValid(server, present))) return undefined;
  // As in ZooKeeper, a server in both lists stays, with its new line.
  const staying = isBulk ? [] : present.filter(({ id }) => !removed.includes(id));
  const servers = [...staying.filter(({ id }) => !has(named, id)), ...named];
  const lines = new Set(present.map(lineOf));
  return {
    joining: named.filter(({ id }) => !has(present, id)),
    leaving: (isBulk ? present.map(({ id }) => id) : removed).filter((id) => !has(named, id)),
    changed: named.filter((server) => has(present, server.id) && !lines.has(lineOf(server))),
    servers: servers.toSorted((a, b) => a.id - b.id),
  };
}

function itemsOf(list: string): readonly string[] {
  return list
    .split(/[,\n]/)
    .map((item) => item.trim())
    .filter(Boolean);
}

function isValid(server: ConfiguredServer, present: readonly ConfiguredServer[]): boolean {
  const { id, peerPort, electionPort, client } = server;
  // The `zoo.cfg` of a member with a client address in its line no longer has `clientPort`.
  const hadClient = present.some((member) => member.id === id && member.client !== undefined);
  if (hadClient && client === undefined) return false;
  return Number.isSafeInteger(id) && peerPort !== electionPort && hasValidAddresses(server);
}

/**
 * The changes of the log's members that a plan needs. An earlier attempt may have been interrupted after some of
 * them, so those are left out.
 */
export function missingChanges(
  { joining, leaving, changed }: Omit<MembershipPlan, "servers">,
  configuration: Configuration,
): readonly MembershipChange[] {
  const members = membersOf(configuration);
  const additions = joining
    .filter(({ id }) => memberName(id, members) === undefined)
    .map(({ id, host, peerPort, isObserver }): MembershipChange => {
      const node = nextName(id, configuration.removed);
      const as = isObserver ? "learner" : "voter";
      return { type: "add", node, as, address: formatAddress({ host, port: peerPort }) };
    });
  const changes = changed.flatMap((server): readonly MembershipChange[] => {
    const node = memberName(server.id, members);
    return node === undefined ? [] : changesOf(node, server, configuration);
  });
  const names = leaving.map((id) => memberName(id, members)).filter((name) => name !== undefined);
  return [
    ...additions,
    ...changes,
    ...names.map((node): MembershipChange => ({ type: "remove", node })),
  ];
}

/** Gives a member the role and the address of its new line. */
function changesOf(
  node: NodeId,
  { host, peerPort, isObserver }: ConfiguredServer,
  configuration: Configuration,
): readonly MembershipChange[] {
  const address = formatAddress({ host, port: peerPort });
  const changes: MembershipChange[] = [];
  if (traitsOf(configuration, node).address !== address) {
    changes.push({ type: "describe", node, address });
  }
  if (configuration.voters.includes(node) === isObserver) {
    changes.push({ type: isObserver ? "demote" : "promote", node });
  }
  return changes;
}

function has(servers: readonly ConfiguredServer[], id: number): boolean {
  return servers.some((server) => server.id === id);
}

/** The reply to a change that the log has rejected. */
export function codeOf(problem: ChangeProblem): Code {
  switch (problem) {
    case "pending":
    case "outdated":
    case "notReady":
      return Code.reconfigInProgress;
    case "lagging":
      return Code.newConfigNoQuorum;
    default:
      return Code.badArguments;
  }
}

/** Whether the servers in `/zookeeper/config` are those in `zoo.cfg`, with other addresses. */
export function hasOtherAddresses(config: string, servers: readonly ConfiguredServer[]): boolean {
  if (hasWildcards(servers)) return false;
  const present = serversIn(config);
  const keyOf = ({ id, isObserver }: ConfiguredServer): string => `${id} ${isObserver}`;
  const keys = new Set(servers.map(keyOf));
  const isSame = present.length === keys.size && present.every((server) => keys.has(keyOf(server)));
  const lines = new Set(present.map(lineOf));
  return isSame && !servers.every((server) => lines.has(lineOf(server)));
}
