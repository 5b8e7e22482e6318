/** The comparison of all protocols as tables in Markdown. All numbers are measured when it is made. */

import { markdownTable } from "../markdown.ts";
import { chainsTable } from "./large-chains.ts";
import { CHAINS } from "./chains.ts";
import { CLOCKS } from "./clocks.ts";
import { COMMITS } from "./commits.ts";
import { CRDTS } from "./crdt.ts";
import { GOSSIP } from "./gossip.ts";
import { growthOf } from "./growth.ts";
import { LOCKS } from "./locks.ts";
import { LOGS } from "./logs.ts";
import type { Cost, Measured } from "./trial.ts";

/** Cluster sizes of the tables that show how costs grow. */
export const SIZES: readonly number[] = [3, 10, 100, 1_000, 10_000];
/** Number of nodes for all other figures. */
const NODES = 5;

const PROTOCOLS: readonly Measured[] = [...LOGS, LOCKS, ...COMMITS, ...GOSSIP, CRDTS, ...CHAINS];
const NOT_MEASURED = "–";

export interface Comparison {
  /** One row for each protocol. */
  readonly protocols: string;
  /** Messages of an operation by cluster size. */
  readonly messages: string;
  /** Length of a message without data of clients, by cluster size. */
  readonly metadata: string;
  /** The spread of blocks among followers, at the largest size up to 1,000 nodes. "" if all sizes are too small. */
  readonly chains: string;
}

export function compareProtocols(sizes: readonly number[] = SIZES): Comparison {
  const grown = PROTOCOLS.map((protocol) => ({
    protocol,
    usual: protocol.cost(NODES),
    costs: sizes.map((nodes) => (nodes <= protocol.nodesMax ? protocol.cost(nodes) : undefined)),
  }));
  const heading = sizes.map((nodes) => `${nodes.toLocaleString("en")} nodes`);
  const row = (name: string, values: readonly (number | undefined)[]): string[] => {
    return [name].concat(values.map(number));
  };
  const messages = grown.map((each) => messagesRow(each, sizes));
  const metadata = grown
    .filter(({ costs }) => costs.some((cost) => cost?.messageBytes !== undefined))
    .map(({ protocol, costs }) => {
      return row(
        protocol.name,
        costs.map((cost) => cost?.messageBytes),
      );
    });
  const stamps = CLOCKS.map(({ name, stampBytes }) => row(name, sizes.map(stampBytes)));
  return {
    protocols: protocolsTable(grown),
    messages: markdownTable(["messages", ...heading, "growth"], messages),
    metadata: markdownTable(["bytes", ...heading], [...metadata, ...stamps]),
    chains: chainsTable(sizes),
  };
}

interface Grown {
  readonly protocol: Measured;
  /** With {@link NODES} nodes. */
  readonly usual: Cost;
  /** For each size; undefined if it was not measured. */
  readonly costs: readonly (Cost | undefined)[];
}

/** Numbers in parentheses are computed from the measured ones. */
function messagesRow({ protocol, usual, costs }: Grown, sizes: readonly number[]): string[] {
  const measured = new Map([[NODES, usual.messages]]);
  for (const [i, cost] of costs.entries()) {
    if (cost !== undefined) measured.set(sizes[i]!, cost.messages);
  }
  const growth = growthOf([...measured].toSorted(([a], [b]) => a - b));
  const cells = sizes.map((nodes) => {
    if (measured.has(nodes)) return number(measured.get(nodes));
    return growth?.at === undefined ? NOT_MEASURED : `(${number(growth.at(nodes))})`;
  });
  return [protocol.name, ...cells, growth?.text ?? NOT_MEASURED];
}

function protocolsTable(grown: readonly Grown[]): string {
  const rows = grown.map(({ protocol, usual: cost }) => {
    return [
      protocol.name,
      protocol.type,
      protocol.operation,
      latency(cost),
      number(cost.messages),
      number(cost.writes),
      number(cost.delays.writes),
      `${protocol.toleratedCrashes(NODES)}`,
      interruption(protocol.interruptionMs(NODES)),
      protocol.published,
    ];
  });
  const heading = [
    "protocol",
    "type",
    "operation",
    "round trips",
    "messages",
    "writes",
    "in sequence",
    `crashes of ${NODES}`,
    "interruption",
    "literature: tolerates",
  ];
  return markdownTable(heading, rows);
}

function latency({ delays, rounds }: Cost): string {
  return rounds === undefined
    ? `${delays.messages / 2}`
    : `${rounds} ${rounds === 1 ? "round" : "rounds"}`;
}

function interruption(ms: number | undefined): string {
  return ms === undefined ? "until its return" : `${(ms / 1000).toFixed(1)} s`;
}

function number(value: number | undefined): string {
  return value === undefined ? NOT_MEASURED : Math.round(value).toLocaleString("en");
}
