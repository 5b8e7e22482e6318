/**
 * Groups protocols that serve the same purpose into families. Each family gets a short table of metrics, and plots of
 * them over the number of nodes.
 */

import { chart, type Series } from "../chart.ts";
import { markdownTable } from "../markdown.ts";
import { CHAINS } from "./chains.ts";
import { COMMITS } from "./commits.ts";
import { CRDTS } from "./crdt.ts";
import { GOSSIP } from "./gossip.ts";
import { LOCKS } from "./locks.ts";
import { LOGS } from "./logs.ts";
import { type Measured, NODES } from "./measured.ts";
import { downtime, milliseconds } from "./tables.ts";

export interface Family {
  readonly name: string;
  readonly protocols: readonly Measured[];
  /** The name of the family's operation, such as "write" or "transaction". */
  readonly operation: string;
  /** The cluster sizes at which such protocols are typically used. */
  readonly sizes: readonly number[];
  /**
   * Whether the latency plot shows the time until all nodes have the change, instead of the time until the response.
   */
  readonly spreads: boolean;
}

export const FAMILIES: readonly Family[] = [
  { name: "consensus", protocols: [...LOGS, LOCKS], operation: "write", sizes: [3, 5, 7, 9, 11], spreads: false },
  { name: "commit", protocols: COMMITS, operation: "transaction", sizes: [3, 5, 7, 9, 11], spreads: false },
  {
    name: "gossip",
    protocols: [...GOSSIP, CRDTS],
    operation: "change",
    sizes: [3, 5, 10, 30, 100, 1_000],
    spreads: true,
  },
  { name: "chains", protocols: CHAINS, operation: "block", sizes: [4, 7, 10, 13, 16], spreads: true },
];

export function familyText({ protocols, operation }: Family): string {
  const row = (name: string, cell: (protocol: Measured) => string) => [name, ...protocols.map(cell)];
  return markdownTable(
    row(`a ${operation}, ${NODES} nodes`, ({ name }) => name),
    [
      row("messages", ({ cost }) => `${cost(NODES).messages}`),
      row("latency, nearby client", ({ latency }) => milliseconds(latency(NODES).nearbyMs)),
      row("latency, distant client", ({ latency }) => milliseconds(latency(NODES).distantMs)),
      row("time to reach all nodes", ({ latency }) => milliseconds(latency(NODES).everywhereMs)),
      row("crashes tolerated", ({ toleratedCrashes }) => `${toleratedCrashes(NODES)}`),
      row("downtime after a crash", downtime),
    ],
  );
}

/**
 * Returns a family's plots as SVG, by file name. The result is empty if none of its protocols can be measured at these
 * sizes.
 */
export function familyPlots(family: Family, sizes: readonly number[]): ReadonlyMap<string, string> {
  const { name, protocols, operation, spreads } = family;
  const lines = (value: (protocol: Measured, nodes: number) => number, prefix = "") =>
    linesOf(protocols, sizes, value, prefix);
  const messages = lines(({ cost }, n) => cost(n).messages);
  if (messages.length === 0) return new Map();
  const latency = spreads
    ? lines((protocol, n) => protocol.latency(n).everywhereMs!)
    : [
        ...lines((protocol, n) => protocol.latency(n).distantMs, "distant: ").map(dashed),
        ...lines((protocol, n) => protocol.latency(n).nearbyMs, "nearby: "),
      ];
  const timed = spreads ? "Time to all nodes" : `Latency of a ${operation}`;
  const plot = (title: string, unit: string, series: readonly Series[]) =>
    chart([{ title, unit, series }], Math.max(messages.length, latency.length));
  return new Map([
    [`${name}-messages.svg`, plot(`Messages of a ${operation}`, "messages", messages)],
    [`${name}-latency.svg`, plot(`${timed} in three regions`, "milliseconds", latency)],
  ]);
}

/**
 * Builds the lines of a plot. Protocols with identical values share one line, which has the first protocol's colour and
 * marker.
 */
function linesOf(
  protocols: readonly Measured[],
  sizes: readonly number[],
  value: (protocol: Measured, nodes: number) => number,
  prefix: string,
): readonly Series[] {
  const lines = new Map<string, Series & { readonly names: readonly string[] }>();
  for (const [i, protocol] of protocols.entries()) {
    const measured = sizes.filter((nodes) => nodes <= protocol.nodesMax);
    const points = measured.map((nodes) => [nodes, value(protocol, nodes)] as const);
    if (points.length === 0) continue;
    const same = lines.get(points.join());
    const names = [...(same?.names ?? []), protocol.name];
    lines.set(points.join(), { names, name: prefix + names.join(", "), points, look: same?.look ?? i });
  }
  return [...lines.values()];
}

function dashed(series: Series): Series {
  return { ...series, isDashed: true };
}
