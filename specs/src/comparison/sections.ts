/** The comparison of all protocols, in sections that pages of the documentation include by name. */

import { detectorsReport } from "../gossip/experiments/report.ts";
import { commitVariantsText } from "./commit-variants.ts";
import { FAMILIES, familyPlots, familyText } from "./families.ts";
import { followersText } from "./large-chains.ts";
import type { Measured } from "./measured.ts";
import {
  bytesText,
  clocksText,
  costsText,
  crashesText,
  geographyText,
  messagesText,
  regionsText,
} from "./tables.ts";

/** Its figures are measured when they are first needed. */
export interface Section {
  /** Markdown. */
  readonly text: () => string;
  /** SVG, by file name. */
  readonly plots?: () => ReadonlyMap<string, string>;
}

/** Cluster sizes of the tables that show how costs grow. */
const SIZES: readonly number[] = [3, 10, 100, 1_000, 10_000];
const DETECTORS = { nodes: 50, seeds: 3 };

export const PROTOCOLS: readonly Measured[] = FAMILIES.flatMap((family) => family.protocols);

/** @param sizes - In ascending order, from 3 on: they replace the sizes of the plots, and of the tables that have several. */
export function comparison(sizes?: readonly number[]): ReadonlyMap<string, Section> {
  const grown = sizes ?? SIZES;
  return new Map<string, Section>([
    ["geography", { text: geographyText }],
    ...FAMILIES.map((family) => {
      const plots = () => familyPlots(family, sizes ?? family.sizes);
      return [family.name, { text: () => familyText(family), plots }] as const;
    }),
    ["clocks", { text: () => clocksText(grown) }],
    ["costs", { text: () => costsText(PROTOCOLS) }],
    ["regions", { text: () => regionsText(PROTOCOLS) }],
    ["crashes", { text: () => crashesText(PROTOCOLS) }],
    ["messages", { text: () => messagesText(PROTOCOLS, grown) }],
    ["bytes", { text: () => bytesText(PROTOCOLS, grown) }],
    ["followers", { text: () => followersText(grown) }],
    ["commit-variants", { text: commitVariantsText }],
    ["detectors", { text: detectorsText }],
  ]);
}

function detectorsText(): string {
  const caption = `Failure detectors among ${DETECTORS.nodes} nodes, as the mean of ${DETECTORS.seeds} runs.`;
  return `${caption}\n\n${detectorsReport(DETECTORS).table}`;
}
