/**
 * Executes a reconfiguration, in an order that keeps a quorum: new servers are added and catch up, then all other changes
 * are made at once, then `/zookeeper/config` is written. After an interruption, the same request completes it.
 */

import { setTimeout as pause } from "node:timers/promises";

import { members } from "@quorate/consensus";
import { type Group, HostError } from "@quorate/host";
import type { NodeId } from "@quorate/kernel";

import { lineOf } from "../configured-servers.ts";
import { encodeServerCommand } from "../tree/commands.ts";
import type { StoreResult } from "../tree/store.ts";
import { memberName } from "./member-names.ts";
import { type MembershipPlan, missingChanges } from "./reconfiguration.ts";

/** Time for new participants to catch up, and for an election. */
const RETRY_MS = 10_000;
const POLL_MS = 50;

/**
 * @param self - The name of this server. Its own removal is left to {@link leave}.
 * @param running - Numbers of the participants in the plan that are running.
 * @throws HostError, with `changeRefused` if the log rejects a change or a new participant is still catching up.
 */
export async function changeMembers(
  group: Group<StoreResult>,
  self: NodeId,
  plan: MembershipPlan,
  running: readonly number[],
): Promise<void> {
  const changes = missingChanges(plan, group.log.configuration);
  const additions = changes.filter(({ type }) => type === "add");
  // A removed server stops, so it must have written the configuration before.
  const own = changes.find((change) => change.type === "remove" && change.node === self);
  const others = changes.filter((change) => change.type !== "add" && change !== own);
  if (additions.length > 0) {
    await group.reconfigure(additions);
    // The configuration of this replica must contain them.
    await group.read("linearizable");
  }
  // The leader promotes a new participant when it has caught up.
  const { promotable } = group.log.configuration;
  const isCatchingUp = running.some((id) => memberName(id, promotable) !== undefined);
  if (isCatchingUp && (others.length > 0 || own !== undefined)) {
    throw new HostError({ code: "changeRefused", problem: "pending", node: undefined });
  }
  if (others.length > 0) await group.reconfigure(others);
  const config = plan.servers.map(lineOf).join("\n");
  await group.execute(encodeServerCommand({ type: "configure", config }));
}

/** Removes this server, after {@link changeMembers}. It may stop before this resolves. */
export async function leave(group: Group<StoreResult>, self: NodeId): Promise<void> {
  if (!members(group.log.configuration).includes(self)) return;
  await group.reconfigure([{ type: "remove", node: self }]);
}

/**
 * Repeats an idempotent step while another change of the members is pending, or the leader changes, as it does when it
 * is removed. Each attempt begins with the latest state of the log.
 */
export async function retrying(
  group: Group<StoreResult>,
  step: () => Promise<unknown>,
): Promise<void> {
  const deadlineMs = performance.now() + RETRY_MS;
  for (;;) {
    try {
      await group.read("linearizable");
      await step();
      return;
    } catch (error) {
      if (!isTemporary(error) || performance.now() >= deadlineMs) throw error;
    }
    await pause(POLL_MS, undefined, { ref: false });
  }
}

function isTemporary(error: unknown): boolean {
  const data = error instanceof HostError ? error.data : undefined;
  if (data?.code !== "changeRefused") return data?.code === "rejected";
  return data.problem === "pending" || data.problem === "notReady";
}
