/** A member that is removed stays a validator of a chain, which needs a part of all validators to run. */

import type { NodeReport } from "../status/report-schema.ts";

type Stats = Pick<NodeReport, "name" | "stats">;

/** Why a chain cannot go on without `node`; undefined if it can. @param running - The reports of the members that answer. */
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
