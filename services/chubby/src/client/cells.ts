/**
 * Several cells in one name space (Burrows 2006, §2.3): `/ls/eu/config/limits` is the file `/config/limits` of the cell
 * `eu`. `/ls/local/…` is in the first cell.
 */

import type { CallOptions, CloseOptions } from "@quorate/calls";
import { checkText } from "@quorate/kernel";
import type { Stat } from "@quorate/chubby-protocol";

import { Chubby, type OpenFileOptions } from "./chubby.ts";
import { ChubbyError } from "./errors.ts";
import type { HeldLock } from "./held-lock.ts";
import type { AcquireOptions, FileContents, OpenFile } from "./open-file.ts";

/** The cell name that refers to the client's first cell. */
export const LOCAL = "local";

/** The parts of a name such as `/ls/eu/config`; undefined for a path without a cell. */
export function parseCellName(name: string): { readonly cell: string; readonly path: string } | undefined {
  const [, cell, path = "/"] = /^\/ls\/([^/]+)(\/.*)?$/s.exec(name) ?? [];
  return cell === undefined ? undefined : { cell, path };
}

/** Several cells in one name space: `/ls/CELL/PATH` is a file of that cell. */
export class Cells {
  private readonly cells: ReadonlyMap<string, Chubby>;

  /**
   * Combines the clients of several cells.
   * @param cells - A client for each cell, by its name.
   * @example
   * const cells = new Cells({ eu: new Chubby({ endpoints: ["eu1:7500"] }) });
   */
  constructor(cells: Readonly<Record<string, Chubby>>) {
    for (const [name, cell] of Object.entries(cells)) {
      if (!(cell instanceof Chubby)) throw new TypeError(`the cell ${name} must be a client made with new Chubby()`);
    }
    const [first] = Object.values(cells);
    const local = first === undefined ? [] : [[LOCAL, first] as const];
    this.cells = new Map([...local, ...Object.entries(cells)]);
  }

  /**
   * The contents of a file; undefined if it does not exist. See {@link Chubby.read}.
   * @throws ChubbyError `notFound` if the name is in no known cell, and the errors of {@link Chubby.read}.
   * @example
   * const limits = await cells.read("/ls/eu/config/limits");
   */
  async read(name: string, options?: CallOptions): Promise<FileContents | undefined> {
    const { cell, path } = this.find(name);
    return cell.read(path, options);
  }

  /**
   * Lists a directory. The paths in the result are relative to its cell.
   * @throws ChubbyError `notFound` if the name is in no known cell, and the errors of {@link Chubby.list}.
   * @example
   * const files = await cells.list("/ls/local/config");
   */
  async list(name: string, options?: CallOptions): Promise<readonly Stat[]> {
    const { cell, path } = this.find(name);
    return cell.list(path, options);
  }

  /**
   * Opens a file or directory in the cell that its name gives.
   * @throws ChubbyError `notFound` if the name is in no known cell, and the errors of {@link Chubby.open}. If the
   *   `outcome` is `unknown`, the file may have been created.
   * @example
   * const file = await cells.open("/ls/eu/config/limits");
   */
  async open(name: string, options?: OpenFileOptions): Promise<OpenFile> {
    const { cell, path } = this.find(name);
    return cell.open(path, options);
  }

  /**
   * Waits for a lock in the cell that its name gives. See {@link Chubby.lock}.
   * @throws ChubbyError `notFound` if the name is in no known cell, and the errors of {@link Chubby.lock}.
   * @example
   * const lock = await cells.lock("/ls/eu/reports");
   */
  async lock(name: string, options?: AcquireOptions & OpenFileOptions): Promise<HeldLock> {
    const { cell, path } = this.find(name);
    return cell.lock(path, options);
  }

  /**
   * Closes the clients of all cells. See {@link Chubby.close}.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * await cells.close();
   */
  async close(options?: CloseOptions): Promise<void> {
    await Promise.all(Array.from(this.cells.values(), (cell) => cell.close(options)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Splits a name into its cell's client and the path within that cell.
   * @throws ChubbyError for a name that is in no known cell.
   */
  private find(name: string): { readonly cell: Chubby; readonly path: string } {
    checkText("name", name);
    const parsed = parseCellName(name);
    const cell = parsed && this.cells.get(parsed.cell);
    if (cell !== undefined) return { cell, path: parsed!.path };
    const known = [...this.cells.keys()].map((each) => `/ls/${each}`).join(", ");
    throw new ChubbyError("notFound", `${name} is not in a known cell; the cells are: ${known}`);
  }
}
