/**
 * The table of cluster members, with a row for each replication group on each member. The ARIA roles are explicit
 * because the narrow layout overrides the table's CSS `display`, which would otherwise hide its structure from screen
 * readers.
 */

import type { ComponentChildren } from "preact";

import { count, duration, size } from "./format.ts";
import type { ClusterStatus, Group, Member } from "./reports.ts";
import { alarmsOf, type Summary } from "./summary.ts";

interface MembersProps {
  readonly cluster: ClusterStatus;
  readonly groups: readonly Summary[];
}

const COLUMNS = [
  "Health",
  "Service",
  "Role",
  "Term",
  "Committed",
  "Applied",
  "Behind",
  "Connected to",
  "Uptime",
  "Addresses",
] as const;
const NUMBERS = new Set(["Term", "Committed", "Applied", "Behind", "Uptime"]);

type Cells = Partial<Record<(typeof COLUMNS)[number], ComponentChildren>>;

export function Members({ cluster, groups }: MembersProps): ComponentChildren {
  return (
    <section class="card">
      <h2 id="members-title">Members</h2>
      <table class="members" role="table" aria-labelledby="members-title">
        <thead role="rowgroup">
          <tr role="row">
            {["Member", ...COLUMNS].map((column) => (
              <th key={column} role="columnheader" scope="col" class={classOf(column)}>
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody role="rowgroup" id="members">
          {cluster.members.flatMap((member) => rowsOf(member, groups))}
        </tbody>
      </table>
      {groups.length > 0 && (
        <p class="hint">
          Each service orders its writes in a log. <b>Committed</b> counts the entries that are safe on a majority of
          the members, <b>Applied</b> those that this member has executed, and <b>Behind</b> those that it has yet to
          execute. The <b>Term</b> goes up with each election.
        </p>
      )}
    </section>
  );
}

/** Returns a member's rows, one for each of its groups. The cells about the node itself span all of these rows. */
function rowsOf(member: Member, summaries: readonly Summary[]): readonly ComponentChildren[] {
  const ofNode = nodeCells(member);
  const [first = {}, ...others] = member.report?.groups.map((group) => groupCells(group, summaries)) ?? [];
  const rows = others.length + 1;
  return [{ ...ofNode, ...first }, ...others].map((cells, row) => (
    <tr key={`${member.name} ${row}`} role="row" class={row === 0 ? "first" : undefined}>
      {row === 0 && (
        <th role="rowheader" scope="row" rowSpan={rows}>
          {member.name}
        </th>
      )}
      {COLUMNS.filter((column) => row === 0 || column in cells).map((column) => (
        <td key={column} role="cell" data-label={column} class={classOf(column)} rowSpan={column in ofNode ? rows : 1}>
          {cells[column]}
        </td>
      ))}
    </tr>
  ));
}

function nodeCells({ report, reason, http, services }: Member): Cells {
  const ports = Object.entries({ http, ...services }).map((port) => port.join(" "));
  const Addresses = <div class="addresses">{ports.join("\n")}</div>;
  if (report === undefined) return { Health: health("unreachable", reason), Addresses };
  const { residentBytes = 0, memoryBytes } = report.counters;
  const memory = memoryBytes === undefined ? "" : `uses ${size(residentBytes)} of ${size(memoryBytes)} memory`;
  const failure = Object.entries(report.failures ?? {})[0]?.join(" has failed: ");
  return {
    Health: health(report.healthy ? (failure ?? alarmsOf(report.groups)) : report.reason, memory),
    "Connected to": Object.entries(report.peers).map(([peer, isUp]) => {
      return isUp ? `${peer} ` : <div key={peer} class="bad">{`no link to ${peer}`}</div>;
    }),
    Uptime: duration(report.uptimeMs),
    Addresses,
  };
}

function health(fault: string | undefined, note: string | undefined): ComponentChildren {
  return (
    <>
      <span class={fault === undefined ? "good" : "bad"}>{fault ?? "healthy"}</span>
      <div class="hint">{note}</div>
    </>
  );
}

function groupCells(group: Group, summaries: readonly Summary[]): Cells {
  const highest = summaries.find(({ name }) => name === group.name)?.commitIndex ?? 0;
  return {
    Service: group.name,
    Role: <span class={group.role}>{group.role}</span>,
    Term: group.term,
    Committed: count(group.commitIndex),
    Applied: count(group.appliedIndex),
    Behind: count(Math.max(0, highest - group.appliedIndex)),
  };
}

function classOf(column: string): string | undefined {
  return NUMBERS.has(column) ? "number" : undefined;
}
