/** `quorate lock ls | info | break | check`. */

import { ChubbyError, type LockStatus, parseSequencer } from "@quorate/chubby/client";
import { HTTP } from "@quorate/server/settings";

import { type ClusterFlags, endpointsOf } from "../cluster/endpoints.ts";
import { operate } from "../cluster/operate.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { duration } from "../terminal/units.ts";
import { locate, lockPath, LOCKS, withCell, withFile } from "./cell.ts";

interface Named {
  readonly path: string;
  readonly status: LockStatus;
}

export async function list(
  directory: string = LOCKS,
  flags: ClusterFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  return withFile(directory, flags, async (cell, path) => {
    const files = await cell.list(path).catch((error: unknown) => {
      // The first lock creates the directory.
      const isMissing = error instanceof ChubbyError && error.reason === "notFound";
      if (isMissing && path === LOCKS) return [];
      throw error;
    });
    const locks = files.map(async (file) => {
      return { path: file.path, status: await cell.lockStatus(file.path) };
    });
    return print(await Promise.all(locks), flags, terminal);
  });
}

export async function info(
  name: string,
  flags: ClusterFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  return withFile(lockPath(name), flags, async (cell, path) => {
    return print([{ path, status: await cell.lockStatus(path) }], flags, terminal);
  });
}

export async function breakLock(
  name: string,
  flags: ClusterFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  const { path, flags: there } = await locate(lockPath(name), flags);
  await operate(endpointsOf(there, HTTP), "/chubby/break", { path });
  terminal.write(`${path} was taken from its holders\n`);
  return EXIT.fine;
}

export async function check(
  sequencer: string,
  flags: ClusterFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  if (parseSequencer(sequencer) === undefined) {
    const reason = `${sequencer} is not a sequencer, such as exclusive@17/locks/backup`;
    throw new CliError({ code: "usage", reason });
  }
  const isValid = await withCell(flags, (cell) => cell.check(sequencer));
  if (flags.json === true) terminal.write(`${JSON.stringify({ isValid })}\n`);
  else terminal.write(`${sequencer} is ${isValid ? "" : "no longer "}valid\n`);
  return isValid ? EXIT.fine : EXIT.failed;
}

function print(locks: readonly Named[], { json }: ClusterFlags, terminal: Terminal): ExitStatus {
  if (json === true) {
    terminal.write(`${JSON.stringify(locks)}\n`);
    return EXIT.fine;
  }
  const rows = locks.map(({ path, status }) => {
    const { mode, generation, holders, waiting, lockDelayMs } = status;
    const delayed = lockDelayMs > 0 ? `delayed by ${duration(lockDelayMs)}` : "free";
    const sessions = holders.map((holder) => `session ${holder}`).join(", ");
    return [path, mode ?? delayed, String(generation), sessions, String(waiting)];
  });
  const titles = ["LOCK", "STATE", "GENERATION", "HOLDERS", "WAITING"];
  terminal.write(
    table(
      titles.map((title) => ({ title })),
      rows,
      terminal.paint,
    ),
  );
  return EXIT.fine;
}
