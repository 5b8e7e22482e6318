/**
 * Computes the membership changes that make the consensus group match `/zookeeper/config`. They depend only on the
 * current state, so any leader can continue them. Their order preserves a quorum: new servers are added and catch up
 * before others lose their vote.
 */

import { type Configuration, members, type MembershipChange, traitsOf } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import { type ConfiguredServer, hasWildcards, peerAddressOf } from "./configured-servers.ts";
import { memberName, nextName } from "./member-names.ts";

/**
 * Returns the membership changes that are still needed to make the group match `servers`. A newly added participant
 * needs no further change, because the group gives it a vote by itself once it has caught up.
 */
export function missingChanges(
  servers: readonly ConfiguredServer[],
  configuration: Configuration,
): readonly MembershipChange[] {
  const present = members(configuration);
  const listed = new Set(servers.map(({ id }) => memberName(id, present)));
  const leaving = present.filter((node) => !listed.has(node));
  return [
    ...servers.flatMap((server) => changesOf(server, configuration)),
    ...leaving.map((node): MembershipChange => ({ type: "remove", node })),
  ];
}

/**
 * Returns the changes that the leader should make next, or none while it has to wait.
 * @param active - The leader, and the members that have answered it recently.
 */
export function nextChanges(
  servers: readonly ConfiguredServer[],
  configuration: Configuration,
  active: readonly NodeId[],
): readonly MembershipChange[] {
  const missing = missingChanges(servers, configuration);
  const first = missing.filter(({ type }) => type === "add" || type === "describe");
  if (first.length > 0) return first;
  const promotions = missing.filter((one) => one.type === "promote" && active.includes(one.node));
  if (promotions.length > 0) return promotions;
  const participants = servers.filter(({ isObserver }) => !isObserver);
  const running = participants.flatMap(({ id }) => memberName(id, active) ?? []);
  const haveCaughtUp = running.every((node) => configuration.voters.includes(node));
  const isQuorum = haveCaughtUp && running.length > participants.length / 2;
  return isQuorum ? missing.filter(({ type }) => type !== "promote") : [];
}

/**
 * Returns the changes that write the current address of a founding member to the replicated log, for each founder that
 * gets a new address in `next`. Until then, a founder's address is only in `zoo.cfg`, where the leader cannot update
 * it.
 */
export function addressesToLog(
  present: readonly ConfiguredServer[],
  next: readonly ConfiguredServer[],
  configuration: Configuration,
): readonly MembershipChange[] {
  return present.flatMap((server): MembershipChange[] => {
    const node = memberName(server.id, members(configuration));
    const moved = next.find(({ id }) => id === server.id) ?? server;
    if (node === undefined || peerAddressOf(moved) === peerAddressOf(server)) return [];
    if (traitsOf(configuration, node).address !== "" || hasWildcards([moved])) return [];
    // The first leader may have written `0.0.0.0` as its own host. The others cannot reach it there, so use the host
    // from the new line instead.
    const { host } = hasWildcards([server]) ? moved : server;
    return [{ type: "describe", node, address: peerAddressOf({ ...server, host }) }];
  });
}

/** Returns the changes that give a server the role and the address in its `server.N` line. */
function changesOf(server: ConfiguredServer, configuration: Configuration): readonly MembershipChange[] {
  const { voters, promotable, removed } = configuration;
  const { id, isObserver } = server;
  const address = peerAddressOf(server);
  const node = memberName(id, members(configuration));
  if (node === undefined) {
    const as = isObserver ? "learner" : "voter";
    return [{ type: "add", node: nextName(id, removed, voters[0]), as, address }];
  }
  const changes: MembershipChange[] = [];
  // While a founder has no address in the log, each server uses the one in its own `zoo.cfg`.
  const logged = traitsOf(configuration, node).address;
  const hasMoved = logged !== "" && logged !== address && !hasWildcards([server]);
  if (hasMoved) changes.push({ type: "describe", node, address });
  if (!promotable.includes(node) && voters.includes(node) === isObserver) {
    changes.push({ type: isObserver ? "demote" : "promote", node });
  }
  return changes;
}
