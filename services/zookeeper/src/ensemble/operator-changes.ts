/** Translates the changes that `quorate members` requests into changes to the lines of `/zookeeper/config`. */

import type { ChangeProblem, MembershipChange } from "@quorate/consensus";
import { HostError, memberAddress } from "@quorate/host";
import type { NodeId } from "@quorate/kernel";

import type { ConfiguredServer } from "./configured-servers.ts";
import { isNumberedLike, serverId } from "./member-names.ts";

/**
 * Returns all servers after a change, sorted by number.
 * @param members - The names of the consensus group's members.
 * @throws HostError if the change is impossible
 */
export function serversWith(
  servers: readonly ConfiguredServer[],
  change: MembershipChange,
  members: readonly NodeId[],
): readonly ConfiguredServer[] {
  const like = members[0]!;
  if (!("node" in change) || !isNumberedLike(change.node, like)) {
    const reason = `ZooKeeper's servers have numbers: use a name like ${like}`;
    throw new HostError({ code: "configuration", reason });
  }
  const { node, type } = change;
  const refusal = (problem: ChangeProblem) => new HostError({ code: "changeRefused", problem, node });
  const id = serverId(node)!;
  const present = servers.find((server) => server.id === id);
  const others = servers.filter((server) => server !== present);
  const sorted = (server: ConfiguredServer) => [...others, server].toSorted((a, b) => a.id - b.id);
  if (change.type === "add") {
    if (present !== undefined) throw refusal("alreadyMember");
    const isObserver = change.as === "learner";
    return sorted({ ...moved(servers[0]!, change.address), id, isObserver, client: undefined });
  }
  // Require the exact member name, not just the server's number. The node has checked that a quorum remains after this
  // change, and that check holds only for the name that was given.
  if (present === undefined || !members.includes(node)) throw refusal("unknownMember");
  if (type === "remove") return others;
  if (change.type === "describe") return sorted(moved(present, change.address));
  if (present.isObserver === (type === "demote")) throw refusal("wrongRole");
  return sorted({ ...present, isObserver: type === "demote" });
}

/** Gives a server a new peer address. Its election port keeps the same offset from the peer port. */
function moved(server: ConfiguredServer, address: string | undefined): ConfiguredServer {
  const { host, port: peerPort } = memberAddress(address) ?? { ...server, port: server.peerPort };
  const electionPort = peerPort + server.electionPort - server.peerPort;
  if (electionPort > 0 && electionPort < 65_536) return { ...server, host, peerPort, electionPort };
  const reason = `the election port of ${address} would be ${electionPort}: choose another peer port`;
  throw new HostError({ code: "configuration", reason });
}
