/**
 * Summarizes the state of each replication group and of the whole cluster, from the reports of the nodes that answer.
 */

import { counted } from "./format.ts";
import type { Group, Member } from "./reports.ts";

/** A group as its leader reports it, with the highest commit index of all members. */
export interface Summary extends Group {
  /** How many more voters can fail before the group loses its quorum. It is negative if the quorum is already lost. */
  readonly spare: number;
}

export interface Health {
  readonly tone: "good" | "waiting" | "bad";
  readonly text: string;
}

export function isEtcd(group: string): boolean {
  return group === "etcd";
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
  const rank = ({ leader, term, role }: Group): number => (leader === null ? -1 : 2 * term + Number(role === "leader"));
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

/** Returns the page's headline, which says whether the cluster works and how many more failures it can tolerate. */
export function healthOf(members: readonly Member[]): Health {
  const summaries = summariesOf(members);
  const answering = members.filter(({ report }) => report !== undefined).length;
  const up = `${answering} of ${members.length} members ${answering === 1 ? "is" : "are"} up.`;
  const broken = summaries.find(({ spare }) => spare < 0);
  if (broken !== undefined) {
    const lack = broken.leader === null ? "leader" : "quorum";
    return { tone: "bad", text: `Unavailable: ${up} Writes wait, because ${broken.name} has no ${lack}.` };
  }
  const alarmed = groupsOf(members).filter(({ alarms = [] }) => alarms.length > 0);
  if (alarmed.length > 0) {
    const names = [...new Set(alarmed.map(({ name }) => name))].join(", ");
    return { tone: "bad", text: `Writes to ${names} are rejected: ${alarmsOf(alarmed)}` };
  }
  const healthy = members.filter(isHealthy).length;
  const isWhole = healthy === members.length;
  const tone = isWhole ? "good" : "waiting";
  const state = isWhole ? "Healthy" : "Degraded";
  if (members.length === 1) {
    return { tone, text: `${state}: the only member is up. There is no other to take over if it fails.` };
  }
  // A member that answers may still be unable to serve, and "3 of 3 members are up" would hide that.
  const counts = healthy === answering ? up : `${healthy} of ${members.length} members are healthy.`;
  // Without a replicated log, the number of members that a service needs depends on the service, so promise nothing.
  if (summaries.length === 0) return { tone, text: `${state}: ${counts}` };
  const spare = Math.min(...summaries.map((each) => each.spare));
  if (spare === 0) {
    return { tone: "waiting", text: `At risk: ${counts} One more failure can stop the cluster.` };
  }
  const failures = counted(spare, isWhole ? "failure" : "more failure");
  return { tone, text: `${state}: ${counts} The cluster can tolerate ${failures}.` };
}

function isHealthy({ report }: Member): boolean {
  return report?.healthy === true && Object.keys(report.failures ?? {}).length === 0;
}

/** Returns the text below the headline: which members are not answering, and what the operator can do. */
export function explanationOf(members: readonly Member[]): string {
  const sentences = members
    .filter(({ report }) => report === undefined)
    .map(({ name, reason }) => `${name} does not answer (${reason}).`);
  if (summariesOf(members).some(({ spare }) => spare < 0)) {
    sentences.push("More than half of the voting members must be running and able to reach each other.");
  }
  const alarms = groupsOf(members).flatMap((group) => group.alarms ?? []);
  if (alarms.includes("NOSPACE")) {
    sentences.push("The store is full. Delete the keys that you do not need, then run “quorate kv compact”.");
  }
  if (alarms.length > 0) {
    sentences.push("If a client has raised the alarm, clear it with “etcdctl alarm disarm”.");
  }
  return sentences.join(" ") || "All members answer. This page updates every second.";
}
