/** Plain text tables: a line of headings, minimal column widths, no borders. */

import { printable } from "./printable.ts";
import type { Colour, Terminal } from "./terminal.ts";

/** Text, or text in a colour. */
export type Cell = string | { readonly text: string; readonly colour: Colour };

export interface Column {
  readonly title: string;
  /** Use `right` for columns of numbers. The default is `left`. */
  readonly align?: "left" | "right";
}

const GAP = "  ";

/** Renders rows under headings, with a final newline. Missing cells are blank, and control characters are escaped. */
export function table(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  paint: Terminal["paint"],
): string {
  const widths = columns.map(({ title }, at) => Math.max(width(title), ...rows.map((row) => width(textOf(row[at])))));
  const line = (cells: readonly (Cell | undefined)[]): string =>
    columns
      .map(({ align }, at) => {
        const blanks = " ".repeat(widths[at]! - width(textOf(cells[at])));
        const painted = paintedCell(cells[at], paint);
        return align === "right" ? blanks + painted : painted + blanks;
      })
      .join(GAP)
      .trimEnd();
  const heading = line(columns.map(({ title }) => ({ text: title, colour: "dim" })));
  return `${[heading, ...rows.map((row) => line(row))].join("\n")}\n`;
}

function textOf(cell: Cell | undefined): string {
  if (cell === undefined) return "";
  return printable(typeof cell === "string" ? cell : cell.text);
}

function paintedCell(cell: Cell | undefined, paint: Terminal["paint"]): string {
  return typeof cell === "object" ? paint(cell.colour, textOf(cell)) : textOf(cell);
}

/** Assumes that all characters have a width of one column. */
function width(text: string): number {
  return text.length;
}
