/** Tables of the experiments, with the published values beside those that were measured. */

import { markdownTable } from "../../markdown.ts";
import { measuredSuccess, poissonSuccess, raceSuccess } from "./double-spend.ts";
import { runsWithFaulty } from "./one-third.ts";
import { maxStale, measureReorganisations } from "./reorganisations.ts";
import { measuredRevenue, selfishRevenue, selfishThreshold } from "./selfish-mining.ts";

const TRIALS = 300_000;

/**
 * The published probabilities of a successful double spend, for attackers with q = 0.1 and q = 0.3 (Nakamoto 2008,
 * section 11).
 */
const PAPER: readonly (readonly [share: number, confirmations: number, success: string])[] = [
  [0.1, 1, "0.2045873"],
  [0.1, 2, "0.0509779"],
  [0.1, 3, "0.0131722"],
  [0.1, 4, "0.0034552"],
  [0.1, 5, "0.0009137"],
  [0.1, 6, "0.0002428"],
  [0.3, 5, "0.1773523"],
  [0.3, 10, "0.0416605"],
  [0.3, 15, "0.0101008"],
  [0.3, 20, "0.0024804"],
];

export function doubleSpendReport(seed: number): string {
  const rows = PAPER.map(([share, confirmations, published]) => [
    `${share}`,
    `${confirmations}`,
    published,
    poissonSuccess(share, confirmations).toFixed(7),
    raceSuccess(share, confirmations).toFixed(7),
    measuredSuccess(share, confirmations, TRIALS, seed).toFixed(5),
  ]);
  const heading = ["attacker", "confirmations", "paper", "its formula", "the race", "measured"];
  return markdownTable(heading, rows);
}

const BLOCKS = 2_000_000;

export function selfishMiningReport(seed: number): string {
  const shares = [0.1, 0.2, 0.25, 0.3, 1 / 3, 0.4, 0.45];
  const rows = [0, 0.5, 1].flatMap((followers) =>
    shares.map((share) => [
      `${followers}`,
      selfishThreshold(followers).toFixed(4),
      share.toFixed(4),
      selfishRevenue(share, followers).toFixed(4),
      measuredRevenue(share, followers, BLOCKS, seed).toFixed(4),
      selfishRevenue(share, followers) > share + 1e-9 ? "yes" : "no",
    ]),
  );
  const heading = ["γ", "pays above α", "α", "revenue, equation 8", "measured", "pays"];
  return markdownTable(heading, rows);
}

export function reorganisationsReport(seed: number): string {
  const rows = [0.01, 0.05, 0.1, 0.2, 0.5, 1].map((delay) => {
    const { blocks, stale, byDepth } = measureReorganisations(delay, 2_000, seed);
    const perThousand = byDepth.map((count) => ((1000 * count) / blocks).toFixed(1));
    return [`${delay}`, maxStale(delay).toFixed(3), stale.toFixed(3)].concat(perThousand);
  });
  const depths = Array.from({ length: 6 }, (_, i) => `depth ${i + 1}`);
  return markdownTable(["delay", "stale, at most", "stale, measured", ...depths], rows);
}

export function oneThirdReport(runs: number): string {
  const clusters = [
    [4, 1],
    [4, 2],
    [7, 2],
    [7, 3],
    [10, 3],
    [10, 4],
  ] as const;
  const rows = clusters.map(([nodes, faulty]) => {
    const { forks, halts } = runsWithFaulty(nodes, faulty, 0, runs);
    const share = (faulty / nodes).toFixed(3);
    return [`${nodes}`, `${faulty}`, share, `${runs}`, `${forks}`, `${halts}`];
  });
  return markdownTable(["validators", "faulty", "share", "runs", "forks", "halts"], rows);
}
