/** One change of the members of a cluster, as services request it from the node that embeds them. */

import type { ChangeProblem, MembershipChange } from "@quorate/consensus";

import { HostError } from "../errors.ts";

/** Why the members were not changed; `quorum`: too few members are available to commit the change. */
export type MemberProblem = ChangeProblem | "quorum";

/**
 * Changes the members of the cluster. Resolves to the reason if they were not changed.
 *
 * @throws HostError if the outcome is unknown.
 */
export type ChangeMembers = (change: MembershipChange) => Promise<MemberProblem | undefined>;

/** Changes the members of one group: of the cluster if it has only one. */
export function changeGroup(group: {
  reconfigure(changes: readonly MembershipChange[]): Promise<unknown>;
}): ChangeMembers {
  return async (change) => {
    try {
      await group.reconfigure([change]);
      return undefined;
    } catch (error) {
      if (error instanceof HostError && error.data.code === "changeRefused") {
        return error.data.problem;
      }
      throw error;
    }
  };
}
