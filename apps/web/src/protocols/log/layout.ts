/** Computes the positions of the rows (nodes) and columns (log entries) in the picture of a replicated log. */

export interface Layout {
  /**
   * The size of the drawing in SVG units. A drawing with few rows is scaled up, so this can be less than its size on
   * screen in pixels.
   */
  readonly width: number;
  readonly height: number;
  /** The x coordinate of the nodes' left edge. The space to the left of it holds the links' arcs. */
  readonly nodeX: number;
  readonly nodeWidth: number;
  readonly registerWidth: number;
  readonly cellWidth: number;
  /** The height of a node and of a cell. */
  readonly boxHeight: number;
  readonly hasTwoLines: boolean;
  readonly columns: number;
  /** Returns the y coordinate of a row's middle. */
  rowY(row: number): number;
  registerX(register: number): number;
  cellX(column: number): number;
}

interface Contents {
  readonly rows: number;
  readonly registers: number;
  /** The length of the longest text in a cell. */
  readonly characters: number;
}

const HEADINGS = 26;
const MIN_ROW = 26;
const MAX_ROW = 84;
const MAX_ZOOM = 1.25;
const MAX_COLUMNS = 8;
const MIN_WIDE = 560;
const WIDE = { nodeX: 160, nodeWidth: 92, registerWidth: 54, cellWidth: 62, gap: 9 };
const NARROW = { nodeX: 72, nodeWidth: 68, registerWidth: 46, cellWidth: 44, gap: 4 };
const CHARACTER = 8.6;
/** The extra width that a node needs when its name and its role share one line. */
const NAME = 14;

export function layoutOf(boxWidth: number, boxHeight: number, contents: Contents): Layout {
  const { rows, registers, characters } = contents;
  const room = Math.min(boxWidth / MIN_WIDE, boxHeight / (HEADINGS + rows * MAX_ROW));
  const zoom = Math.max(1, Math.min(MAX_ZOOM, room));
  const width = boxWidth / zoom;
  const sizes = boxWidth < MIN_WIDE ? NARROW : WIDE;
  const { nodeX, registerWidth, gap } = sizes;
  const rowHeight = Math.min(MAX_ROW, Math.max(MIN_ROW, (boxHeight / zoom - HEADINGS) / rows));
  const hasTwoLines = rowHeight >= 37;
  const nodeWidth = sizes.nodeWidth + (hasTwoLines ? 0 : NAME);
  const registerX = (i: number): number => nodeX + nodeWidth + gap + i * (registerWidth + gap);
  const cellsX = registerX(registers);
  const fitting = (width - cellsX) / (Math.max(sizes.cellWidth, characters * CHARACTER) + gap);
  const columns = Math.max(1, Math.min(MAX_COLUMNS, Math.floor(fitting)));
  const pitch = (width - cellsX) / columns;
  return {
    width,
    height: HEADINGS + rows * rowHeight,
    nodeX,
    nodeWidth,
    registerWidth,
    cellWidth: pitch - gap,
    boxHeight: Math.min(44, rowHeight - 7),
    hasTwoLines,
    columns,
    rowY: (row) => HEADINGS + (row + 0.5) * rowHeight,
    registerX,
    cellX: (column) => cellsX + column * pitch,
  };
}
