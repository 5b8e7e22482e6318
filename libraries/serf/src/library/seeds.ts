/** Joins an agent to its cluster through seeds, whichever of them are up. */

import { messageOf } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import type { Agent } from "../agent/agent.ts";

/**
 * Resolves once the agent is no longer alone, or has tried each seed once. From then on the gossip process itself looks
 * for the seeds that it misses.
 */
export async function joinSeeds(agent: Agent, seeds: readonly string[], logger: Log): Promise<void> {
  const isAlone = (): boolean => agent.members().length < 2;
  const failures: string[] = [];
  await new Promise<void>((resolve) => {
    const attempts = seeds.map(async (seed) => {
      await agent.join([seed], false).catch((error: unknown) => failures.push(messageOf(error)));
      if (!isAlone()) resolve();
    });
    void Promise.all(attempts).then(() => resolve());
  });
  void agent.watchSeeds(seeds);
  if (!agent.isRunning || failures.length === 0 || !isAlone()) return;
  logger.warn(`this member is alone until a seed answers, which must have the same secret (${failures.join("; ")})`);
}
