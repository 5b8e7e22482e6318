/**
 * Checks whether a blockchain can do without a member. A removed member remains one of the chain's validators, and the
 * chain stops if too few of its validators are running.
 */

import type { NodeReport } from "../status/report-schema.ts";

type Stats = Pick<NodeReport, "name" | "stats">;

/**
 * Returns the reason why a chain would stop without `node`, or undefined if it can continue.
 * @param running - The status reports of the members that answered.
 */
export function chainNeeds(node: string, running: readonly Stats[]): string | undefined {
  const own = running.find(({ name }) => name === node)?.stats ?? {};
  for (const [service, { ownPower = 0, neededPower = 0 }] of Object.entries(own)) {
    const others = running.filter(({ name }) => name !== node);
    const left = others.reduce((sum, { stats }) => sum + (stats[service]?.["ownPower"] ?? 0), 0);
    if (ownPower === 0 || left >= neededPower) continue;
    return (
      `without ${node} the chain of ${service} would stop: the other running validators have ${left} of the ${neededPower} votes ` +
      `that it needs. Start more validators, or first take ${node} out with quorate chain vote remove or quorate chain stake exit`
    );
  }
  return undefined;
}
