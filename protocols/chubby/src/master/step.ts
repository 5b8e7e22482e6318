/** One step of a master: its inputs, and the effects that its driver executes afterwards. */

import type { Cell } from "../cell/cell.ts";
import type { Answer } from "./calls.ts";

export type Effect =
  | { readonly type: "answer"; readonly call: number; readonly answer: Answer }
  /** Asks the driver to execute a command through the log, and to report the result under `id`. */
  | { readonly type: "execute"; readonly id: number; readonly command: Uint8Array }
  /**
   * Asks the driver for a read barrier: it reports under `id` once this node's cell contains every command executed so
   * far.
   */
  | { readonly type: "confirm"; readonly id: number };

export class Step {
  /** The current monotonic time in milliseconds. */
  readonly now: number;
  /** This node's replica of the cell. */
  readonly cell: Cell;
  readonly effects: Effect[] = [];

  constructor(now: number, cell: Cell) {
    this.now = now;
    this.cell = cell;
  }

  answer(call: number | undefined, answer: Answer): void {
    if (call !== undefined) this.effects.push({ type: "answer", call, answer });
  }
}
