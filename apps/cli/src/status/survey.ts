/**
 * Requests the status of all nodes of a cluster. Each node is asked directly, because what other nodes know about it
 * may be outdated.
 */

import {
  type EndpointStatus,
  fetchMembers,
  fetchStatus,
  fetchStatuses,
  type GroupReport,
  type NodeReport,
  SLOW_MEMBER_MS,
  type RequestOptions,
  type StatusResult,
} from "@quorate/server/client";

import type { Endpoints } from "../cluster/endpoints.ts";
import { CliError } from "../errors.ts";

export interface SurveyedNode {
  readonly name: string;
  /** The node's HTTP address, as `host:port`. */
  readonly endpoint: string;
  /** The node's status report. It is absent if the node did not answer. */
  readonly report?: NodeReport;
  /** Why there is no report, if the node did not answer. */
  readonly reason?: string;
}

export interface Survey {
  readonly nodes: readonly SurveyedNode[];
  readonly groups: readonly GroupSurvey[];
}

/** The state of a group according to all nodes that answer. */
export interface GroupSurvey {
  readonly name: string;
  /** The leader of the newest term, if it answers. */
  readonly leader: string | undefined;
  readonly term: number;
  readonly voters: readonly string[];
  /**
   * The voters that count towards a quorum now: they serve this group, and are the current leader or follow it.
   * For one that gives no status, the leader's word counts.
   */
  readonly able: readonly string[];
  /** Whether the group can commit. */
  readonly quorum: boolean;
  /** How many more voters can fail before the group loses its quorum. */
  readonly spare: number;
}

const TIMEOUT_MS = 1500;

/**
 * Fetches the status from the given endpoints, and then from the other members that they list.
 * @throws CliError if no node answers.
 */
export async function survey({ endpoints, given, tls }: Endpoints): Promise<Survey> {
  const options = { timeoutMs: TIMEOUT_MS, tls };
  let answers = await fetchAll(endpoints, options);
  // Without any answer, nobody can say who is running.
  if (answers.every(({ result }) => result.type === "noAnswer"))
    answers = await fetchAll(endpoints, { tls, timeoutMs: SLOW_MEMBER_MS });
  const reports = answers.flatMap(({ result }) => (result.type === "report" ? [result.report] : []));
  if (reports.length === 0) throw unreachable(answers);
  // Sort the reports by their number of committed entries. The most up-to-date node then comes last, so the addresses
  // that it lists win in the map.
  const members = new Map(
    reports
      .toSorted((a, b) => committed(a) - committed(b))
      .flatMap((report) => report.members)
      .map((member) => [member.name, member.http]),
  );
  const answered = new Map(reports.map((report) => [report.name, report]));
  const listed = Array.from(members, ([name, http]) => ({ name, http }));
  const relay = answers.find(mustRelay)?.endpoint;
  const more = await (relay === undefined ? fetchStatuses(listed, reports, options) : fetchMembers(relay, options));
  const nodes: SurveyedNode[] = [];
  for (const [name, http] of members) {
    const result = more.find(({ endpoint }) => endpoint === http)?.result;
    const report = answered.get(name) ?? (result?.type === "report" ? result.report : undefined);
    // A peer port serves no operations, so keep the address at which the node has answered us.
    const seed = answers.find((each) => each.result.type === "report" && each.result.report.name === name);
    if (report?.name === name)
      nodes.push({ name, endpoint: relay === undefined ? http : (seed?.endpoint ?? http), report });
    else nodes.push({ name, endpoint: http, reason: reasonOf(result) });
  }
  // Endpoints from the command line are shown even if they do not answer.
  for (const { endpoint, result } of answers) {
    const isShown = result.type === "report" || nodes.some((node) => node.endpoint === endpoint);
    if (given && !isShown) nodes.push({ name: "?", endpoint, reason: reasonOf(result) });
  }
  const current = nodes.filter(({ name, report }) => report !== undefined || isMember(name, nodes));
  return { nodes: current, groups: groupsOf(current) };
}

/**
 * Whether this node has to fetch the other members' status for us, because their ports may require credentials that
 * only a member has. That is so if we reached it through its Unix socket, or if the members report on their peer ports.
 */
function mustRelay({ endpoint, result }: EndpointStatus): boolean {
  if (result.type !== "report") return false;
  return (
    endpoint.startsWith("unix:") ||
    result.report.members.some(({ http, peer }) => http === peer && !http.endsWith(":0"))
  );
}

/** Number of committed entries in all groups of a node. */
function committed({ groups }: NodeReport): number {
  return groups.reduce((sum, { commitIndex }) => sum + commitIndex, 0);
}

/** Whether a node that does not answer is still a member, according to the leaders. */
function isMember(name: string, nodes: readonly SurveyedNode[]): boolean {
  const leaders = nodes
    .flatMap(({ report }) => report ?? [])
    .filter(({ groups }) => groups.some(({ role }) => role === "leader"));
  const listed = leaders.flatMap(({ members }) => members);
  return name === "?" || leaders.length === 0 || listed.some((member) => member.name === name);
}

function fetchAll(endpoints: readonly string[], options: RequestOptions): Promise<readonly EndpointStatus[]> {
  return Promise.all(endpoints.map(async (endpoint) => ({ endpoint, result: await fetchStatus(endpoint, options) })));
}

function unreachable(answers: readonly EndpointStatus[]): CliError {
  const endpoints = answers.map(({ endpoint }) => endpoint);
  const failures = answers.flatMap(({ result }) => (result.type === "noAnswer" ? [result] : []));
  // Prefer the error from a running node, because it says more than the error from a node that is down.
  const { reason, absent } = failures.find((each) => !each.absent) ?? failures[0]!;
  return new CliError({ code: "unreachable", endpoints, reason, absent });
}

function reasonOf(result: StatusResult | undefined): string {
  return result?.type === "noAnswer" ? result.reason : "another node answers there";
}

/** Whether a leader says that a member follows it. Such a member runs, even if it has given no status. */
export function isFollowing({ nodes }: Pick<Survey, "nodes">, name: string): boolean {
  return nodes.some(({ report }) => report?.groups.some(({ followers }) => followers?.includes(name)));
}

/** Says which nodes belong to which cluster, if they do not all belong to one. */
export function splitOf({ nodes }: Pick<Survey, "nodes">): string | undefined {
  const reports = nodes.flatMap(({ report }) => (report === undefined || report.clusterId === "" ? [] : [report]));
  const clusters = Array.from(new Set(reports.map(({ clusterId }) => clusterId)), (id) => {
    const names = reports.filter(({ clusterId }) => clusterId === id).map(({ name }) => name);
    return `${names.join(", ")} in ${id}`;
  });
  return clusters.length > 1
    ? `these nodes belong to ${clusters.length} different clusters: ${clusters.join("; ")}`
    : undefined;
}

export function groupsOf(nodes: readonly SurveyedNode[]): readonly GroupSurvey[] {
  const names = new Set(nodes.flatMap(({ report }) => report?.groups ?? []).map(({ name }) => name));
  return [...names].map((name) => {
    const views = nodes.flatMap(({ report }) => {
      const group = report?.groups.find((each) => each.name === name);
      return report === undefined || group === undefined ? [] : [{ report, group }];
    });
    return groupSurvey(name, views);
  });
}

function groupSurvey(name: string, views: readonly { report: NodeReport; group: GroupReport }[]): GroupSurvey {
  const leading = views.filter(({ group }) => group.role === "leader");
  const newest = leading.toSorted((a, b) => b.group.term - a.group.term)[0];
  const leader = newest?.report.name;
  // Without a leader, prefer the view of a node that has data, because an empty one knows no voters.
  const { term, voters } = (newest ?? views.find(({ group }) => group.voters.length > 0) ?? views[0]!).group;
  const able = views
    .filter(({ report, group }) => {
      const follows = group.leader === leader && group.term === term;
      return leader !== undefined && group.reason === "" && follows && voters.includes(report.name);
    })
    .map(({ report }) => report.name);
  const isSilent = (member: string): boolean => !views.some(({ report }) => report.name === member);
  able.push(...(newest?.group.followers ?? []).filter((member) => voters.includes(member) && isSilent(member)));
  const needed = Math.floor(voters.length / 2) + 1;
  const quorum = leader !== undefined && able.length >= needed;
  return { name, leader, term, voters, able, quorum, spare: Math.max(0, able.length - needed) };
}
