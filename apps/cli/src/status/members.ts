/** `quorate members`: the members of the cluster, with their roles and addresses. */

import { type GroupReport } from "@quorate/server/client";
import { HTTP, noMembers } from "@quorate/server/settings";

import { type ClusterFlags, endpointsOf } from "../cluster/endpoints.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { works } from "./status.ts";
import { isFollowing, type Survey, survey } from "./survey.ts";

interface Member {
  readonly name: string;
  readonly reachable: boolean;
  /**
   * Role in each group: `voter`, `learner`, `promotable` (a voter once it has caught up) or
   * `unknown`.
   */
  readonly groups: Readonly<Record<string, string>>;
  readonly leads: readonly string[];
  readonly addresses: Readonly<Record<string, string>>;
}

/** @throws CliError if no node answers, or if the node belongs to no cluster. */
export async function members(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const seen = await survey(endpointsOf(flags, HTTP));
  for (const { endpoint, report } of seen.nodes) {
    if (report?.independence === undefined) continue;
    throw new CliError({ code: "refused", endpoint, reason: noMembers(report.independence) });
  }
  const list = membersOf(seen);
  terminal.write(flags.json === true ? `${JSON.stringify({ members: list })}\n` : membersText(list, terminal.paint));
  return works(seen) ? EXIT.fine : EXIT.failed;
}

function membersOf({ nodes, groups }: Survey): readonly Member[] {
  const listed = new Map(nodes.flatMap(({ report }) => report?.members ?? []).map((each) => [each.name, each]));
  // For each group, prefer the leader's view, because the leader has the newest membership.
  const views = groups.map(({ name, leader }) => {
    const candidates = nodes.flatMap(({ report }) => {
      const group = report?.groups.find((each) => each.name === name);
      return group === undefined ? [] : [{ node: report?.name, group }];
    });
    return (candidates.find(({ node }) => node === leader) ?? candidates[0]!).group;
  });
  return nodes
    .filter(({ name }) => listed.has(name))
    .map(({ name, report }) => {
      const { http, peer, services } = listed.get(name)!;
      const kinds = views.map((group) => {
        return [group.name, kindIn(group, name)] as const;
      });
      return {
        name,
        reachable: report !== undefined || isFollowing({ nodes }, name),
        groups: Object.fromEntries(kinds),
        leads: groups.filter(({ leader }) => leader === name).map((group) => group.name),
        addresses: { http, peer, ...services },
      };
    });
}

function kindIn({ voters, learners, promotable }: GroupReport, name: string): string {
  if (voters.includes(name)) return "voter";
  if (promotable.includes(name)) return "promotable";
  return learners.includes(name) ? "learner" : "unknown";
}

function membersText(list: readonly Member[], paint: Terminal["paint"]): string {
  const purposes = Object.keys(list[0]?.addresses ?? {});
  const columns = ["NAME", "REACHABLE", "KIND", "LEADS", ...purposes.map((each) => each.toUpperCase())];
  const rows = list.map(({ name, reachable, groups, leads, addresses }) => [
    name,
    reachable ? ({ text: "yes", colour: "green" } as const) : ({ text: "no", colour: "red" } as const),
    [...new Set(Object.values(groups))].join(", "),
    leads.length === 0 ? "-" : { text: leads.join(", "), colour: "cyan" as const },
    ...purposes.map((purpose) => addresses[purpose] ?? ""),
  ]);
  return table(
    columns.map((title) => ({ title })),
    rows,
    paint,
  );
}
