/** Joins an agent to its cluster through seeds, whichever of them are up, and in whatever order the members start. */

import { pause } from "@quorate/calls";
import { messageOf } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import type { Agent } from "../agent/agent.ts";

const FIRST_RETRY_MS = 1000;
const LAST_RETRY_MS = 30_000;

/**
 * Contacts each seed until it has answered and the agent knows another member. One answer is not enough, because members that
 * start during a partition would then remain separate clusters. Resolves once the agent is no longer alone, or has tried each seed once.
 * @param signal - Ends the attempts in the background.
 */
export async function joinSeeds(
  agent: Agent,
  seeds: readonly string[],
  logger: Log,
  signal: AbortSignal,
): Promise<void> {
  const isAlone = (): boolean => agent.members().length < 2;
  const failures = new Map<string, string>();
  const attempt = async (seed: string): Promise<boolean> => {
    try {
      // A new member skips the cluster's past events. Later it must not, or it would skip those that are still spreading.
      await agent.join([seed], !isAlone());
      return !isAlone();
    } catch (error) {
      failures.set(seed, messageOf(error));
      return false;
    }
  };
  const retry = async (seed: string): Promise<void> => {
    for (let ms = FIRST_RETRY_MS; ; ms = Math.min(2 * ms, LAST_RETRY_MS)) {
      await pause(ms, { signal });
      if (signal.aborted || (await attempt(seed))) return;
    }
  };
  await new Promise<void>((resolve) => {
    const attempts = seeds.map(async (seed) => ((await attempt(seed)) ? resolve() : void retry(seed)));
    void Promise.all(attempts).then(() => resolve());
  });
  if (signal.aborted || failures.size === 0 || !isAlone()) return;
  logger.warn(`this member is alone until a seed answers (${[...failures.values()].join("; ")})`);
}
