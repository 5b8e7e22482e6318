/** The comparison of all protocols, in sections that pages of the documentation include by name. */

import { detectorsReport } from "../gossip/experiments/report.ts";
import { commitVariantsText } from "./commit-variants.ts";
import { FAMILIES, familyPlots, familyText } from "./families.ts";
import { followersText } from "./large-chains.ts";
import type { Measured } from "./measured.ts";
import { bytesText, clocksText, costsText, crashesText, geographyText, messagesText, regionsText } from "./tables.ts";

/** One section of the comparison. Its metrics are only measured when they are first needed. */
export interface Section {
  /** Returns the section as Markdown. */
  readonly text: () => string;
  /** Returns the section's plots as SVG, by file name. */
  readonly plots?: () => ReadonlyMap<string, string>;
}

/** Cluster sizes of the tables that show how costs grow. */
const SIZES: readonly number[] = [3, 10, 100, 1_000, 10_000];
const DETECTORS = { nodes: 50, seeds: 3 };

export const PROTOCOLS: readonly Measured[] = FAMILIES.flatMap((family) => family.protocols);

/**
 * Returns all sections of the protocol comparison, by name.
 * @param sizes - Cluster sizes in ascending order, each at least 3. They replace the default sizes of the plots, and of
 *   the tables that show several sizes.
 */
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
