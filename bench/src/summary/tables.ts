/** Formats the summary as Markdown, and puts it into the pages that show it. */

import { advantage, type Comparison, type Result, verdict } from "./results.ts";

const BLOCK = /<!-- bench summary -->\n.*?<!-- end -->/s;

/** Returns the table of all comparisons, followed by a sentence on when and where they were measured. */
export function table(results: readonly Result[]): string {
  const rows = results.flatMap(({ product, peer, comparisons }) =>
    comparisons.map((each) => {
      const values = [each.ours, each.theirs].map((value) => `${rounded(value)} ${each.unit}`);
      return [product, peer, each.what, ...values, verdict(advantage(each))];
    }),
  );
  const header = ["Product", "Compared with", "Measurement", "Quorate", "The other", "Quorate is"];
  const lines = [header, header.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`);
  const distinct = (key: "date" | "machine"): string => [...new Set(results.map((each) => each[key]))].join(" and ");
  return `${lines.join("\n")}\n\nMeasured on ${distinct("date")}, on ${distinct("machine")}.`;
}

/** Selects the rows of the front page: the featured ones and the worst loss, so that the selection cannot flatter. */
export function selection(results: readonly Result[]): readonly Result[] {
  const worst = Math.min(...results.flatMap(({ comparisons }) => comparisons.map(advantage)));
  const isShown = (each: Comparison): boolean => each.isFeatured === true || advantage(each) === worst;
  return results
    .map((result) => ({ ...result, comparisons: result.comparisons.filter(isShown) }))
    .filter(({ comparisons }) => comparisons.length > 0);
}

/** Returns the page with `content` between its summary markers. */
export function withSummary(page: string, content: string): string {
  if (!BLOCK.test(page)) throw new Error('the page lacks the lines "<!-- bench summary -->" and "<!-- end -->"');
  return page.replace(BLOCK, () => `<!-- bench summary -->\n\n${content}\n\n<!-- end -->`);
}

function rounded(value: number): string {
  return value.toLocaleString("en", { maximumSignificantDigits: 3 });
}
