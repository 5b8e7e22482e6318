/**
 * Executes a reconfiguration, in an order that keeps a quorum: new servers are added and catch up, then all other changes
 * are made at once, then `/zookeeper/config` is written. After an interruption, the same request completes it.
 */

import { setTimeout as pause } from "node:timers/promises";

import type { MembershipChange } from "@quorate/consensus";
import { type Group, HostError } from "@quorate/host";
import type { NodeId } from "@quorate/kernel";

import { lineOf } from "../configured-servers.ts";
import { encodeServerCommand } from "../tree/commands.ts";
import type { StoreResult } from "../tree/store.ts";
import { memberName } from "./member-names.ts";
import { type MembershipPlan, missingChanges } from "./reconfiguration.ts";

/** Time for new participants to catch up, before other servers lose their votes. */
const CATCH_UP_MS = 10_000;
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
  if (others.length > 0 || own !== undefined) await waitForVotes(group, running);
  if (others.length > 0) await reconfigure(group, others, additions.length > 0);
  const config = plan.servers.map(lineOf).join("\n");
  await group.execute(encodeServerCommand({ type: "configure", config }));
}

/** Removes this server, after {@link changeMembers}. It may stop before this resolves. */
export function leave(group: Group<StoreResult>, self: NodeId): Promise<void> {
  return reconfigure(group, [{ type: "remove", node: self }], true);
}

/** The leader promotes a new participant when it has caught up. */
async function waitForVotes(group: Group<StoreResult>, running: readonly number[]): Promise<void> {
  const deadlineMs = performance.now() + CATCH_UP_MS;
  while (running.some((id) => memberName(id, group.log.configuration.promotable) !== undefined)) {
    if (performance.now() > deadlineMs) {
      throw new HostError({ code: "changeRefused", problem: "pending", node: undefined });
    }
    await pause(POLL_MS);
  }
}

/** @param retries - Whether to wait for the end of another change, such as a promotion that is not committed yet. */
async function reconfigure(
  group: Group<StoreResult>,
  changes: readonly MembershipChange[],
  retries: boolean,
): Promise<void> {
  const deadlineMs = performance.now() + (retries ? CATCH_UP_MS : 0);
  for (;;) {
    try {
      await group.reconfigure(changes);
      return;
    } catch (error) {
      const data = error instanceof HostError ? error.data : undefined;
      const isPending = data?.code === "changeRefused" && data.problem === "pending";
      if (!isPending || performance.now() >= deadlineMs) throw error;
    }
    await pause(POLL_MS);
  }
}
