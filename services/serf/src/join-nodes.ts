/** Joins a Quorate node's Serf agent to the agents of the other nodes. */

import { reasonOf } from "@quorate/service/settings";

const RETRY_MS = 1000;
/**
 * Once this agent has joined one node, it retries the others at this longer interval. They may have been removed from
 * the cluster, in which case they will never answer.
 */
const SLOW_RETRY_MS = 10_000;
/** Number of attempts to join before a warning. */
const PATIENCE = 10;

interface JoiningAgent {
  join(addresses: readonly string[], replay: boolean): Promise<unknown>;
  members(): readonly { readonly name: string }[];
}

interface JoinOptions {
  /** The current address of each other node, by name. */
  readonly addresses: ReadonlyMap<string, () => string>;
  readonly signal: AbortSignal;
  readonly pause: (ms: number) => Promise<unknown>;
  readonly warn: (reason: string) => void;
}

/**
 * Joins this node's Serf agent to the other nodes' agents. It retries until one has answered and all of them are in the
 * member list. Otherwise nodes that start during a partition would remain separate clusters.
 */
export async function joinAll(agent: JoiningAgent, options: JoinOptions): Promise<void> {
  const missing = new Map(options.addresses);
  let hasJoined = false;
  for (let attempt = 1; missing.size > 0 && !options.signal.aborted; attempt++) {
    try {
      await agent.join(
        Array.from(missing.values(), (address) => address()),
        false,
      );
      hasJoined = true;
    } catch (error) {
      // Do not warn about the first attempts, because the other nodes may still be starting.
      if (!hasJoined && attempt > PATIENCE) options.warn(reasonOf(error));
    }
    const dropListed = (): void => {
      if (hasJoined) for (const { name } of agent.members()) missing.delete(name);
    };
    dropListed();
    if (missing.size === 0) return;
    await options.pause(hasJoined ? SLOW_RETRY_MS : RETRY_MS);
    dropListed();
  }
}
