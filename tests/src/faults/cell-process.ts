/** Runs a cell of the table of faults in a process with a network and mounts of its own. */

import { fileURLToPath } from "node:url";

import { inOwnNamespaces } from "@quorate/testkit/hosts";
import { COMMAND } from "@quorate/testkit/node-process";
import { installPeer } from "@quorate/testkit/peers/installed";
import { Program } from "@quorate/testkit/programs";

import type { CellResult } from "./results.ts";

const RUN_CELL = fileURLToPath(new URL("run-cell.js", import.meta.url));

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
  const program = new Program(file!, args, {}, { stdio: ["ignore", "pipe", "inherit"] });
  if ((await program.exited) !== 0) throw new Error(`${name} could not be run`);
  return JSON.parse(program.stdout) as CellResult;
}
