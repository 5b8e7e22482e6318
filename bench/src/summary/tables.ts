/** Formats the results as Markdown, and puts them between the marks of the two pages that show them. */

import { advantage, median, medianText, overhead, verdict } from "../figures.ts";
import { PRODUCTS } from "./products.ts";
import { againstOthers, type Comparison, type Result } from "./results.ts";

const PLOT_LINK =
  "![One dot for each of these comparisons, with wins to the right and losses to the left](summary.svg)";
const NOT_MEASURED = "This has not been measured yet.";

/** Returns bench/README.md with a new overview, and a new table for each product. */
export function benchmarksPage(page: string, results: readonly Result[]): string {
  const overview = `${tally(results, "on this page")} ${measuredOn(results)}\n\n${PLOT_LINK}`;
  let written = withBlock(page, "summary", results.length === 0 ? NOT_MEASURED : overview);
  for (const product of Object.keys(PRODUCTS)) {
    const result = results.find((each) => each.product === product);
    written = withBlock(written, product, result === undefined ? NOT_MEASURED : tablesOf(result));
  }
  return written;
}

/** Returns README.md with a new short table, which has one row for each product's main job. */
export function frontPage(page: string, results: readonly Result[]): string {
  if (results.length === 0) return withBlock(page, "summary", NOT_MEASURED);
  const rows = results.flatMap(({ product, headline, isOverhead, comparisons }) => {
    if (headline === undefined) return [];
    const row = comparisons.findLast(({ what }) => what === headline);
    if (row === undefined) throw new Error(`${product} lacks the front page's row "${headline}"`);
    return [
      [
        PRODUCTS[product]!.name,
        row.what,
        medianText([median(row.ours)], row.unit),
        row.peer,
        resultText(row, isOverhead),
      ],
    ];
  });
  const paragraphs = [
    table(["Part", "Measurement", "Quorate", "Compared with", "Result"], rows),
    `${tally(results, "in [the benchmarks](bench/README.md)")} ${measuredOn(results)}`,
  ];
  return withBlock(page, "summary", paragraphs.join("\n\n"));
}

/** Returns a table for each system that the product is compared with. */
export function tablesOf({ comparisons, isOverhead }: Result): string {
  const cellsOf = (row: Comparison) => [
    row.what,
    medianText(row.ours, row.unit),
    medianText(row.theirs, row.unit),
    resultText(row, isOverhead),
  ];
  const tables = Array.from(new Set(comparisons.map(({ peer }) => peer)), (peer) =>
    table(["Measurement", "Quorate", peer, "Result"], comparisons.filter((row) => row.peer === peer).map(cellsOf)),
  );
  return tables.join("\n\n");
}

function resultText(row: Comparison, isOverhead: boolean | undefined): string {
  return isOverhead ? overhead(row) : verdict(row);
}

function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

function tally(results: readonly Result[], where: string): string {
  const ratios = againstOthers(results).flatMap(({ comparisons }) => comparisons.map(advantage));
  const [wins, losses] = [ratios.filter((ratio) => ratio > 1).length, ratios.filter((ratio) => ratio < 1).length];
  return `Of the ${ratios.length} comparisons with alternatives ${where}, Quorate wins ${wins}, loses ${losses} and ties ${ratios.length - wins - losses}.`;
}

function measuredOn(results: readonly Result[]): string {
  const distinct = (key: "date" | "cores" | "node") =>
    [...new Set(results.map((each) => String(each[key])))].toSorted();
  const dates = distinct("date");
  const when = dates.length === 1 ? `on ${dates[0]}` : `between ${dates[0]} and ${dates.at(-1)}`;
  return `We measured them ${when}, with Node ${distinct("node").join(" or ")} on a machine with ${distinct("cores").join(" or ")} cores.`;
}

function withBlock(page: string, name: string, content: string): string {
  const mark = `<!-- bench ${name} -->`;
  const block = new RegExp(`${mark}\n.*?<!-- end -->`, "s");
  if (!block.test(page)) throw new Error(`the page lacks the lines "${mark}" and "<!-- end -->"`);
  return page.replace(block, () => `${mark}\n\n${content}\n\n<!-- end -->`);
}
