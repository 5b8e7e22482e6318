/**
 * Formats the results of the experiments for `quorate simulate gossip`, as Markdown tables and a chart of how gossip
 * scales.
 */

import { chart, type Panel } from "../../chart.ts";
import { markdownTable } from "../../markdown.ts";
import { measureDelivery, measureStorm } from "./delivery.ts";
import { compareDetectors } from "./detectors.ts";
import { type LifeguardPlan, lifeguardTable, measureDetection } from "./lifeguard.ts";
import { measureScale, type ScaleResult } from "./scale.ts";

export interface Report {
  readonly table: string;
  readonly svg?: string;
}

export interface ScalePlan {
  readonly nodes: readonly number[];
  readonly seed: number;
  readonly lossPermille: number;
}

/**
 * Reports dissemination speed, failure detection and network load at several cluster sizes.
 * @param onResult - Called after each size has been measured.
 */
export function scaleReport(
  { nodes, seed, lossPermille }: ScalePlan,
  onResult: (result: ScaleResult) => void = () => {},
): Report {
  const results = nodes.map((count) => {
    const result = measureScale({ nodes: count, seed, lossPermille });
    onResult(result);
    return result;
  });
  const rows = results.map((result) => [
    `${result.nodes}`,
    result.roundsHalf.toFixed(1),
    result.roundsMost.toFixed(1),
    result.roundsAll.toFixed(1),
    result.roundsBound.toFixed(1),
    `${result.missed}`,
    seconds(result.suspectFirstMs),
    seconds(result.detectFirstMs),
    seconds(result.detectLastMs),
    seconds(result.suspicionMinMs),
    result.idlePackets.toFixed(2),
    result.idleBytes.toFixed(0),
    result.busyBytes.toFixed(0),
    `${result.falsePositives}`,
  ]);
  const heading = [
    "nodes",
    "rounds to 50 %",
    "99 %",
    "all",
    "bound",
    "missed",
    "first suspicion s",
    "first failed s",
    "last failed s",
    "min. suspicion s",
    "packets/s",
    "bytes/s",
    "bytes/s, 10 crashes",
    "false",
  ];
  return { table: markdownTable(heading, rows), svg: scaleChart(results) };
}

function scaleChart(results: readonly ScaleResult[]): string {
  const line = (name: string, field: keyof ScaleResult, scale = 1, isDashed = false) => ({
    name,
    points: results.map((result) => [result.nodes, result[field] * scale] as const),
    isDashed,
  });
  const panels: readonly Panel[] = [
    {
      title: "A broadcast reaches the nodes",
      unit: "gossip rounds",
      series: [
        line("half of the nodes", "roundsHalf"),
        line("99 %", "roundsMost"),
        line("all", "roundsAll"),
        line("ln n/ln(1+f) + ln n/f", "roundsBound", 1, true),
      ],
    },
    {
      title: "A crash is detected",
      unit: "seconds",
      series: [
        line("first suspicion", "suspectFirstMs", 0.001),
        line("first failed", "detectFirstMs", 0.001),
        line("last failed", "detectLastMs", 0.001),
        line("min. suspicion", "suspicionMinMs", 0.001, true),
      ],
    },
    {
      title: "Load of a node",
      unit: "bytes per second",
      series: [line("idle", "idleBytes"), line("ten crashes in 41 s", "busyBytes")],
    },
  ];
  return chart(panels);
}

/** Reports the false positives of SWIM with and without Lifeguard, as the Lifeguard paper compares them. */
export function lifeguardReport(plan: LifeguardPlan): Report {
  const rows = lifeguardTable(plan).map((row) => [
    row.variant,
    `${row.falsePositives}`,
    `${row.share.toFixed(1)} %`,
    `${row.falsePositivesAtHealthy}`,
    seconds(row.detectFirstMs),
    seconds(row.detectLastMs),
    row.packetsPerRun.toFixed(0),
  ]);
  const heading = [
    "variant",
    "false positives",
    "of SWIM's",
    "at healthy members",
    "crash: first failed s",
    "last failed s",
    "packets/run",
  ];
  return { table: markdownTable(heading, rows) };
}

/** Reports how long it takes to detect a crash, at the cluster sizes at which real agents were measured. */
export function detectionReport(nodes: readonly number[], crashes: number): Report {
  const rows = nodes.map((count) => {
    const { first, last } = measureDetection({}, count, crashes);
    return [`${count}`, (first / 1000).toFixed(2), (last / 1000).toFixed(2)];
  });
  return { table: markdownTable(["nodes", "first failed s", "last failed s"], rows) };
}

export interface DetectorsPlan {
  readonly nodes: number;
  readonly seeds: number;
}

/** Compares SWIM and the phi accrual detector under several faults. */
export function detectorsReport({ nodes, seeds }: DetectorsPlan): Report {
  const faults = [
    ["none", 0, 0],
    ["10 % loss", 100, 0],
    ["30 % loss", 300, 0],
    ["a tenth of the nodes slow", 0, Math.floor(nodes / 10)],
  ] as const;
  const rows = faults.flatMap(([fault, lossPermille, slow]) =>
    compareDetectors({ nodes, lossPermille, slow, seeds }).map((result) => [
      fault,
      result.detector,
      seconds(result.detectFirstMs),
      seconds(result.detectLastMs),
      result.falsePositives.toFixed(1),
      result.packets.toFixed(1),
      result.bytes.toFixed(0),
    ]),
  );
  const heading = ["fault", "detector", "crash: first s", "last s", "false positives/run", "packets/s", "bytes/s"];
  return { table: markdownTable(heading, rows) };
}

export interface DeliveryPlan {
  readonly nodes: readonly number[];
  readonly events: number;
  readonly seed: number;
}

/** Reports how many deliveries of events gossip misses, with and without packet loss. */
export function deliveryReport({ nodes, events, seed }: DeliveryPlan): Report {
  const rows = nodes.flatMap((count) =>
    [0, 100].map((lossPermille) => {
      const run = { nodes: count, events, lossPermille, seed };
      const result = measureDelivery(run);
      return [
        `${count}`,
        `${lossPermille / 10} %`,
        `${result.deliveries}`,
        `${result.missed}`,
        `${result.missedForGood}`,
        `${result.twice}`,
        `${result.medianMs}`,
        `${result.worstMs}`,
      ];
    }),
  );
  const heading = [
    "nodes",
    "loss",
    "deliveries",
    "missed for 5 s",
    "after push/pulls",
    "twice",
    "last node ms",
    "worst ms",
  ];
  return { table: markdownTable(heading, rows) };
}

/** Reports how long it takes until all nodes know each other, when they all join within a second. */
export function stormReport(nodes: readonly number[], seed: number): Report {
  const rows = nodes.flatMap((count) =>
    [false, true].map((repairByPing) => {
      const { unknownAfter } = measureStorm({ nodes: count, seed, repairByPing });
      const cells = unknownAfter.map(([after, pairs]) => `${pairs} after ${after} s`);
      return [`${count}`, repairByPing ? "yes" : "no", cells.join(", ")];
    }),
  );
  return { table: markdownTable(["nodes", "repair by pings", "pairs that do not know each other"], rows) };
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}
