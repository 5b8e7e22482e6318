/** The lines `group.N=1:2:3` and `weight.N=W` of `zoo.cfg`, which select hierarchical quorums. */

import type { Hierarchy } from "@quorate/consensus";

import type { ConfiguredServer } from "../ensemble/configured-servers.ts";
import { ZooConfigError } from "./config-error.ts";
import type { Settings } from "./settings.ts";

export interface QuorumGroups {
  readonly hierarchy: Hierarchy;
  /**
   * The `group` and `weight` lines as `/zookeeper/config` shows them: sorted, and with all weights. They are hashed
   * into the cluster's identity, so they cannot change for existing data.
   */
  readonly lines: readonly string[];
}

/**
 * Reads the hierarchical quorums. Returns undefined if the ensemble uses plain majorities.
 * @throws ZooConfigError
 */
export function readQuorumGroups(settings: Settings, servers: readonly ConfiguredServer[]): QuorumGroups | undefined {
  const listed = settings.matching(/^group\.\d+$/).toSorted(([a], [b]) => numberIn(a) - numberIn(b));
  const weights = new Map(settings.matching(/^weight\.\d+$/).map(parseWeight));
  if (listed.length === 0 && [...weights.values()].every((weight) => weight === 1)) return undefined;
  const participants = servers.filter(({ isObserver }) => !isObserver).map(({ id }) => id);
  // ZooKeeper accepts an observer in a group if it has a weight. We accept only weight 0, because any other weight
  // would change the quorums.
  const counts = (id: number): boolean => participants.includes(id) || weights.get(id) !== 0;
  const groups = listed.map((entry) => parseGroup(entry).filter(counts));
  const grouped = groups.flat();
  for (const id of new Set([...participants, ...grouped])) {
    const times = grouped.filter((other) => other === id).length;
    if (times === 1 && participants.includes(id)) continue;
    throw new ZooConfigError(
      `server ${id} is listed ${times} times in the group.N lines: with groups or weights, list each participant once, and no other server`,
    );
  }
  const weightOf = (id: number): number => weights.get(id) ?? 1;
  if (grouped.every((id) => weightOf(id) === 0)) {
    throw new ZooConfigError("weight.N: at least one participant needs a weight above 0");
  }
  if (settings.isTrue("reconfigEnabled") || settings.text("quorate.engine", "zab") !== "zab") {
    throw new ZooConfigError("group.N needs reconfigEnabled=false and quorate.engine=zab");
  }
  return {
    hierarchy: groups.map((ids) => ids.map((id) => ({ node: `${id}`, weight: weightOf(id) }))),
    lines: [
      ...groups.flatMap((ids, i) => (ids.length > 0 ? `${listed[i]![0]}=${ids.join(":")}` : [])),
      ...grouped.toSorted((a, b) => a - b).map((id) => `weight.${id}=${weightOf(id)}`),
    ],
  };
}

function parseGroup([key, value]: [string, string]): readonly number[] {
  if (!/^\d+(:\d+)*$/.test(value)) {
    throw new ZooConfigError(`${key}=${value}: use numbers of servers, such as 1:2:3`);
  }
  return value
    .split(":")
    .map(Number)
    .toSorted((a, b) => a - b);
}

function parseWeight([key, value]: [string, string]): [id: number, weight: number] {
  if (/^\d{1,9}$/.test(value)) return [numberIn(key), Number(value)];
  throw new ZooConfigError(`${key}=${value}: use a whole number from 0 to 999999999`);
}

function numberIn(key: string): number {
  return Number(key.slice(key.indexOf(".") + 1));
}
