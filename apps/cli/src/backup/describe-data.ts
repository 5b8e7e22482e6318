/** Describes the data with which a new cluster begins. */

import type { SurvivingData, Restored, SavedGroup } from "@quorate/server";

import { counted } from "../terminal/units.ts";

export const NEW_CHAIN =
  "Not taken over: the Ethereum chain. A new one begins at block 0: pass --chain, and a new --chain-id so that old transactions cannot be replayed.";

/** Whether the backed-up cluster ran an Ethereum chain that the backup leaves out, such as a development chain. */
export function lacksChain({ cluster, groups }: Pick<Restored, "cluster" | "groups">): boolean {
  return cluster.services.includes("ethereum") && !groups.some(({ name }) => name === "ethereum");
}

/** Returns lines that tell the operator which data the recovered cluster starts with, and what may be missing. */
export function describeRecovery({ formerName, others, services }: SurvivingData): readonly string[] {
  const entries = services.map(({ lost, discarded, ...group }) => {
    const damaged = lost === 0 ? "" : `; ${counted(lost, "later entry", "later entries")} cannot be read`;
    const wrong = discarded && `; it may be wrong, so prefer another member: ${discarded}`;
    return `  ${positionOf(group)}${damaged}${wrong}`;
  });
  const isAlone = others.length === 0;
  return [
    `The disk of ${formerName} contains`,
    ...entries,
    isAlone
      ? services.some(({ lost }) => lost > 0)
        ? "Missing: the entries that cannot be read, although their writes were acknowledged."
        : "It had no other members, so no later write was acknowledged."
      : `May be missing: every later write, also acknowledged ones, that only ${others.join(" and ")} stored.`,
    ...(isAlone ? [] : ["May be added: the last writes whose clients never learned whether they succeeded."]),
  ];
}

/** Formats the index and time of a group's last log entry. */
export function positionOf({ name, index, timeMs }: Pick<SavedGroup, "name" | "index" | "timeMs">): string {
  const time = timeMs === 0 ? "" : ` of ${new Date(timeMs).toISOString()}`;
  return `${name} up to ${name === "ethereum" ? "block" : "entry"} ${index}${time}`;
}
