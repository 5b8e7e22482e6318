/**
 * Summarizes the state of each replication group and of the whole cluster, from the reports of the nodes that answer.
 */

import type { Group, Member } from "./reports.ts";

/** A group as its leader reports it, with the highest commit index of all members. */
export interface Summary extends Group {
  /** How many more voters can fail before the group loses its quorum. It is negative if the quorum is already lost. */
  readonly spare: number;
}

export interface Verdict {
  readonly tone: "good" | "waiting" | "bad";
  readonly text: string;
}

/** Whether a group is an etcd store: the `etcd` group itself, or one of the transaction manager's key spaces. */
export function isEtcd(group: string): boolean {
  return group === "etcd" || group.startsWith("keyspace-");
}

/** Whether a group has keys or znodes to browse. */
export function isStore(group: string): boolean {
  return isEtcd(group) || group === "zookeeper";
}

export function hasLocks(group: string): boolean {
  return isStore(group) || group === "chubby";
}

/** The reports of all members about all their groups. */
export function groupsOf(members: readonly Member[]): readonly Group[] {
  return members.flatMap(({ report }) => report?.groups ?? []);
}

export function summariesOf(members: readonly Member[]): readonly Summary[] {
  const all = groupsOf(members);
  // Choose whose report to show for each group. Among the reports that name a leader, the highest term wins, and then
  // the leader's own report. A follower's report is used if the leader was too busy to answer in time.
  const rank = ({ leader, term, role }: Group): number =>
    leader === null ? -1 : 2 * term + Number(role === "leader");
  return Array.from(new Set(all.map(({ name }) => name)), (name) => {
    const views = all.filter((group) => group.name === name);
    const newest = views.toSorted((a, b) => rank(b) - rank(a))[0]!;
    const { leader, term, voters } = newest;
    const able = members.filter(({ name: node, report }) => {
      const own = report?.groups.find((group) => group.name === name);
      const follows = leader !== null && own?.leader === leader && own.term === term;
      return follows && report?.healthy === true && voters.includes(node);
    });
    const commitIndex = Math.max(...views.map((group) => group.commitIndex));
    return { ...newest, commitIndex, spare: able.length - Math.floor(voters.length / 2) - 1 };
  });
}

/** Lists the groups' distinct alarms as one text, or returns undefined if there are none. */
export function alarmsOf(groups: readonly Group[]): string | undefined {
  const names = new Set(groups.flatMap(({ alarms = [] }) => alarms));
  return names.size === 0 ? undefined : `ALARM ${[...names].join(", ")}`;
}

export function verdictOf(members: readonly Member[]): Verdict {
  const summaries = summariesOf(members);
  const broken = summaries.find(({ spare }) => spare < 0);
  if (broken !== undefined) {
    const why = broken.leader === null ? "no leader" : "too few nodes";
    return { tone: "bad", text: `No quorum: ${why}. Writes wait.` };
  }
  const alarmed = groupsOf(members).filter(({ alarms = [] }) => alarms.length > 0);
  if (alarmed.length > 0) {
    const names = [...new Set(alarmed.map(({ name }) => name))].join(", ");
    return { tone: "bad", text: `Writes to ${names} are rejected: ${alarmsOf(alarmed)}` };
  }
  if (summaries.length === 0) {
    // This cluster runs only services without a replicated log. How many nodes they need depends on the service, so
    // just report how many work.
    const able = members.filter(({ report }) => report?.healthy === true).length;
    if (able === members.length) return { tone: "good", text: "Working" };
    return { tone: "waiting", text: `${able} of ${members.length} nodes work` };
  }
  if (members.length === 1) return { tone: "good", text: "Working, on one node" };
  const spare = Math.min(...summaries.map((each) => each.spare));
  if (spare === 0) return { tone: "waiting", text: "Working, but no node can be lost" };
  return {
    tone: "good",
    text: `Working; ${spare} more ${spare === 1 ? "node" : "nodes"} can be lost`,
  };
}

/** Returns the text below the headline: which members are not answering, and how to clear any alarms. */
export function explanationOf(members: readonly Member[]): string {
  const silent = members.filter(({ report }) => report === undefined);
  const names = silent.map(({ name, reason }) => `${name} (${reason})`).join(", ");
  const sentences = [names === "" ? "Every member answers." : `Not answering: ${names}.`];
  const alarms = groupsOf(members).flatMap((group) => group.alarms ?? []);
  if (alarms.includes("NOSPACE")) {
    sentences.push("Delete keys that are not needed, then run “quorate kv compact”.");
  }
  if (alarms.length > 0) {
    sentences.push("An alarm that a client has raised ends with “etcdctl alarm disarm”.");
  }
  return sentences.join(" ");
}
