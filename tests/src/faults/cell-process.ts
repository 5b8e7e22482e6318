/** Runs a cell of the table of faults in a process with a network and mounts of its own. */

import { fileURLToPath } from "node:url";

import { inOwnNamespaces } from "@quorate/testkit/hosts";
import { COMMAND } from "@quorate/testkit/node-process";
import { installPeer } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";

import type { CellResult } from "./results.ts";

const RUN_CELL = fileURLToPath(new URL("run-cell.js", import.meta.url));
/** The exit status of a cell that has not begun, because its clusters did not stay as they were prepared. */
export const TRY_AGAIN = 75;
const ATTEMPTS = 3;

/** Whether this user may create the namespaces that a cell needs. */
export function canRunCells(): boolean {
  return inOwnNamespaces([]) !== undefined;
}

/**
 * @param quorate - The script of the `quorate` command.
 * @throws Error if the cell has no result, for example because a server did not start. Standard error has the cause.
 */
export async function runCell(name: string, quorate: string = COMMAND): Promise<CellResult> {
  if (name.startsWith("go")) installPeer("etcd-load");
  const [file, ...args] = inOwnNamespaces([process.execPath, RUN_CELL, name, quorate])!;
  // On a busy machine, an election can get in the way while the clients start.
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const program = new Program(file!, args, {}, { stdio: ["ignore", "pipe", "inherit"] });
    const status = await program.exited;
    if (status === 0) return JSON.parse(program.stdout) as CellResult;
    if (status !== TRY_AGAIN) break;
  }
  throw new Error(`${name} could not be run`);
}
