/** Writes the results of the table of faults as Markdown. */

import { CELLS, nameOf } from "./cells.ts";
import { CLIENTS } from "./clients.ts";
import { FAULTS, REACHES } from "./faults.ts";
import { type CellResult, type Seen, verdictOf } from "./results.ts";

/** The results by the names of their cells. */
export type Results = Readonly<Record<string, CellResult>>;

const COLUMNS: Readonly<Record<string, (seen: Seen) => string | number>> = {
  "Failed calls": ({ failedCalls, hasRecovered }) => (hasRecovered ? failedCalls : `${failedCalls}, and no recovery`),
  "Lost sessions": ({ lostSessions }) => lostSessions,
  "Lost leaderships": ({ lostLeaderships }) => lostLeaderships,
  Reconnections: ({ reconnections }) => reconnections,
  "Longest wait (s)": ({ longestWaitMs }) => (longestWaitMs / 1000).toFixed(1),
};

/** Returns the generated part of the page: a summary, the table and its legend. */
export function report(results: Results): string {
  const cells = CELLS.filter((cell) => nameOf(cell) in results).map((cell) => [cell, results[nameOf(cell)]!] as const);
  const named = (verdict: string): readonly string[] =>
    cells.filter(([, result]) => verdictOf(result) === verdict).map(([cell]) => `\`${nameOf(cell)}\``);
  const [worse, same, better] = ["worse", "same", "better"].map(named);
  const dates = [...new Set(cells.map(([, { date }]) => date))].toSorted();
  const rows = cells.map(([[client, fault, reach, seconds], result]) => {
    const figures = Object.values(COLUMNS).map((of) => `${of(result.quorate)} / ${of(result.original)}`);
    const verdict = verdictOf(result);
    return [client, fault, reach, `${seconds} s`, ...figures, verdict === "worse" ? "**worse**" : verdict];
  });
  return [
    `Of ${cells.length} cells, Quorate does better in ${better!.length}, the same in ${same!.length}, and worse in ${worse!.length}` +
      `${worse!.length === 0 ? "" : `: ${worse!.join(", ")}`}. They were measured on ${dates.join(" and ")}.`,
    table(["Client", "Fault", "Hits", "For", ...Object.keys(COLUMNS), "Quorate is"], rows),
    legend("Client", CLIENTS),
    legend("Fault", FAULTS),
    legend("Hits", REACHES),
  ].join("\n\n");
}

/** Returns a cell's result for the terminal, with the errors that the page leaves out. */
export function details(name: string, result: CellResult): string {
  const lines = (["quorate", "original"] as const).map((side) => {
    const seen = result[side];
    const figures = Object.entries(COLUMNS).map(([title, of]) => `${title.toLowerCase()}: ${of(seen)}`);
    const errors = Object.entries(seen.errors).map(([error, count]) => `    ${count} × ${error}`);
    return [`  ${side.padEnd(8)} calls: ${seen.calls}; ${figures.join("; ")}`, ...errors].join("\n");
  });
  return [`${name}: ${verdictOf(result)}`, ...lines].join("\n");
}

function legend(title: string, entries: Readonly<Record<string, { readonly description: string }>>): string {
  const rows = Object.entries(entries).map(([name, { description }]) => [name, `${description}.`]);
  return table([title, "Meaning"], rows);
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => "---"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n");
}
