/**
 * Checks that a change of members leaves a working majority. The consensus protocols keep every change safe, but they
 * would commit one after which nothing more can be committed. The server and `open` both check here, with a readiness
 * check (replica-S33).
 */

import type { Index, MembershipChange } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import type { NodeGroup } from "./node-group.ts";

interface MajorityCheck {
  /**
   * Pass this to `reconfigure`. The leader then refuses the change if the members are no longer the ones that were
   * checked, as after a second removal.
   */
  readonly basedOn: Index;
  /**
   * Why the change must not be made now, if it must not. `isTransient` says that enough members run, but cannot serve
   * yet.
   */
  readonly shortfall?: { readonly reason: string; readonly isTransient: boolean; readonly absent: readonly NodeId[] };
}

/**
 * @param changes - Changes of the one member `node`.
 * @throws HostError if the members cannot be asked.
 */
export async function checkMajority(
  group: Pick<NodeGroup, "log" | "checkReadiness">,
  node: NodeId,
  changes: readonly MembershipChange[],
  timeoutMs: number,
): Promise<MajorityCheck> {
  const { configurationIndex: basedOn, configuration } = group.log;
  const { voters } = configuration;
  const has = (type: MembershipChange["type"]): boolean => changes.some((change) => change.type === type);
  const others = voters.filter((voter) => voter !== node);
  const willVote = has("promote") || (voters.includes(node) && !has("remove") && !has("demote"));
  if (others.length === 0 || !(willVote || voters.includes(node))) return { basedOn };
  const needed = ((others.length + Number(willVote)) >> 1) + 1;
  // A member does not count at its new address, which may be wrong.
  const asked = willVote && !has("describe") ? [...others, node] : others;
  const { hasMajority, absent, unready } = await group.checkReadiness(asked, needed, timeoutMs);
  if (hasMajority) return { basedOn };
  const isTransient = asked.length - absent.length >= needed;
  const cause = isTransient
    ? `but ${unready.join(", ")} cannot serve calls now`
    : absent.length > 0
      ? `but there is no answer from ${absent.join(", ")}. Start or remove the members that are down first`
      : "because a member does not count until it has moved. Change `members` on all members instead";
  const reason = `after this change, the cluster would need ${needed} working voters among ${asked.join(", ")}, ${cause}`;
  return { basedOn, shortfall: { reason, isTransient, absent } };
}
