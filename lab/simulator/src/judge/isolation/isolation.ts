/**
 * Determines the isolation levels that a history of transactions on lists violates (Kingsbury &
 * Alvaro, *Elle*, 2020). Every reported anomaly is real; some may be missed, for example in the
 * order of elements that were never read.
 */

import { withDefaults } from "@quorate/kernel";

import { LIMITS, type ReadOptions } from "../history.ts";
import { cycle, type Graph, graphOf, stronglyConnected } from "./cycles.ts";
import { dependencies, type Dependency, type Edge } from "./dependencies.ts";
import { readTransactions, type Transaction } from "./transactions.ts";
import { observe, type ReadAnomaly } from "./versions.ts";

/**
 * The anomalies that are dependency cycles, named as in Adya's thesis. The suffix `-realtime` means that the cycle
 * includes a real-time edge.
 *
 * - `G0`: writes of two transactions are interleaved.
 * - `G1c`: information flows in a circle.
 * - `G-single`: one transaction missed another's write, and also depends on that transaction (read skew).
 * - `G2`: several transactions missed each other's writes (write skew).
 */
export type CycleAnomaly = "G0" | "G1c" | "G-single" | "G2";

export interface Anomaly {
  readonly type: ReadAnomaly | CycleAnomaly | `${CycleAnomaly}-realtime`;
  /** Indices of the transactions involved. For a cycle, they are in the cycle's order. */
  readonly transactions: readonly number[];
  /** The explanation in words. For a cycle, it has one line for each transaction. */
  readonly steps: readonly string[];
}

export interface IsolationVerdict {
  /** Whether the history is consistent with strict serializability. */
  readonly verdict: "strict-serializable" | "illegal";
  readonly anomalies: readonly Anomaly[];
  /** The weakest isolation level that the anomalies violate. All stronger levels are violated, too. */
  readonly rulesOut: Level | undefined;
  /** The anomalies in words, each with the transactions that it involves. It is empty if there are none. */
  readonly explanation: string;
}

/** The isolation levels, from the weakest to the strongest. */
export type Level =
  | "read-uncommitted"
  | "read-committed"
  | "snapshot-isolation"
  | "serializable"
  | "strict-serializable";

const LEVELS: readonly Level[] = [
  "read-uncommitted",
  "read-committed",
  "snapshot-isolation",
  "serializable",
  "strict-serializable",
];

/**
 * Checks a history of transactions.
 *
 * @throws HistoryError if it cannot be read.
 * @example
 * const txn = { client: "a", type: "txn", value: [["append", "k", 1]], call: 0, ret: 1, status: "ok" };
 * const verdict = judgeIsolation(JSON.stringify(txn));
 */
export function judgeIsolation(history: string | readonly Transaction[], options: ReadOptions = {}): IsolationVerdict {
  const { limits } = withDefaults({ limits: LIMITS }, options);
  const transactions = readTransactions(history, limits);
  const observed = observe(transactions);
  const anomalies: Anomaly[] = observed.findings.map(({ type, transactions, text, key }) => ({
    type,
    transactions,
    steps: [`list ${key}: ${text}`],
  }));
  const edges = dependencies(transactions, observed);
  const data = graphOf(edges.filter(({ type }) => type !== "rt"));
  for (const component of stronglyConnected(data)) {
    const found = worst(data, component, []);
    if (found !== undefined) anomalies.push(anomaly(found.type, found.edges));
  }
  const cyclic = anomalies.some(({ type }) => type.startsWith("G") && type !== "G1a" && type !== "G1b");
  if (!cyclic) {
    const timed = graphOf(edges);
    for (const component of stronglyConnected(timed)) {
      const found = worst(timed, component, ["rt"]);
      if (found !== undefined) anomalies.push(anomaly(`${found.type}-realtime`, found.edges));
    }
  }
  const rulesOut = LEVELS.find((level) => anomalies.some(({ type }) => level === ruledOut(type)));
  const verdict = anomalies.length === 0 ? "strict-serializable" : "illegal";
  const explanation = anomalies.flatMap((each) => anomalyLines(each, transactions)).join("\n");
  return { verdict, anomalies, rulesOut, explanation };
}

/** Returns a line that describes an anomaly, followed by one line for each transaction that it involves. */
function anomalyLines(
  { type, steps, transactions: involved }: Anomaly,
  transactions: readonly Transaction[],
): readonly string[] {
  const described = involved.map((index) => {
    const parts = transactions[index]!.value.map(([action, key, value]) =>
      action === "append" ? `append ${JSON.stringify(value)} to ${key}` : `read ${key} as ${JSON.stringify(value)}`,
    );
    return `    transaction ${index}: ${parts.join(", ")}`;
  });
  return [`${type}: ${steps.join(", ")}`, ...described];
}

/** Finds the most severe kind of dependency cycle in one strongly connected component of the graph. */
function worst(
  graph: Graph,
  component: ReadonlySet<number>,
  also: readonly Dependency[],
): { readonly type: CycleAnomaly; readonly edges: readonly Edge[] } | undefined {
  const flow: readonly Dependency[] = ["ww", "wr", ...also];
  const kinds: readonly (readonly [CycleAnomaly, readonly Dependency[], readonly Dependency[]])[] = [
    ["G0", ["ww"], ["ww", ...also]],
    ["G1c", flow, flow],
    ["G-single", ["rw"], flow],
    ["G2", ["rw"], ["rw", ...flow]],
  ];
  for (const [type, first, then] of kinds) {
    const edges = cycle(graph, component, first, then);
    if (edges !== undefined) return { type, edges };
  }
  return undefined;
}

function anomaly(type: Anomaly["type"], edges: readonly Edge[]): Anomaly {
  return {
    type,
    transactions: edges.map(({ from }) => from),
    steps: edges.map(({ from, to, type, because }) => `${from} before ${to} (${type}): ${because}`),
  };
}

function ruledOut(type: Anomaly["type"]): Level {
  switch (type) {
    case "G0":
    case "duplicate":
    case "garbage":
    case "incompatible-order":
    case "internal":
      return "read-uncommitted";
    case "G1a":
    case "G1b":
    case "G1c":
      return "read-committed";
    case "G-single":
      return "snapshot-isolation";
    case "G2":
      return "serializable";
    default:
      return "strict-serializable";
  }
}
