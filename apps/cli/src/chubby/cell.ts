/** Chubby, as commands use it. */

import { Chubby, type ChubbyOptions, LOCAL, parseCellName } from "@quorate/chubby/client";
import { HTTP } from "@quorate/server/settings";

import { type ClusterFlags, endpointsOf } from "../cluster/endpoints.ts";
import { CliError } from "../errors.ts";

/** A short command gives up after this time without a master, and a long one if none answers at its beginning. */
const PATIENCE_MS = 5000;

/** Runs a short command. */
export async function withCell<T>(
  flags: ClusterFlags,
  work: (cell: Chubby) => Promise<T>,
  more: Partial<ChubbyOptions> = { patienceMs: PATIENCE_MS },
): Promise<T> {
  const { endpoints, tls } = endpointsOf(flags, HTTP);
  const token = process.env["QUORATE_TOKEN"];
  const cell = new Chubby({ endpoints, ...(tls && { tls }), ...(token && { token }), ...more });
  try {
    return await work(cell);
  } finally {
    await cell.close();
  }
}

/** Runs a short command on the file of a name, which may be in another cell. */
export async function withFile<T>(
  name: string,
  flags: ClusterFlags,
  work: (cell: Chubby, path: string) => Promise<T>,
): Promise<T> {
  const found = await locate(name, flags);
  return withCell(found.flags, (cell) => work(cell, found.path));
}

/** Runs a command that goes on for long, also while the cell elects another master. */
export async function withFileForLong<T>(
  name: string,
  flags: ClusterFlags,
  work: (cell: Chubby, path: string) => Promise<T>,
  options: Pick<ChubbyOptions, "onEvent"> = {},
): Promise<T> {
  const found = await locate(name, flags);
  const begin = async (cell: Chubby): Promise<T> => {
    await cell.connect(PATIENCE_MS);
    return work(cell, found.path);
  };
  return withCell(found.flags, begin, options);
}

/**
 * Waits for something of a cell. A signal ends the wait, which results in undefined, and the session, so that its locks
 * and its places in queues are free at once.
 */
export async function untilSignal<T>(cell: Chubby, wait: () => Promise<T>): Promise<T | undefined> {
  let onSignal = (): void => {};
  const stopped = new Promise<undefined>((resolve) => {
    onSignal = () => {
      void cell.close();
      resolve(undefined);
    };
  });
  process.on("SIGINT", onSignal);
  process.on("SIGTERM", onSignal);
  try {
    return await Promise.race([wait(), stopped]);
  } finally {
    process.off("SIGINT", onSignal);
    process.off("SIGTERM", onSignal);
  }
}

/** The directory of the other cells: each file has the endpoints of one. */
const CELLS = "/cells";

/** Finds the cell of a name: `/ls/eu/config` is `/config` in the cell that the file `/cells/eu` describes. */
export async function locate(
  name: string,
  flags: ClusterFlags,
): Promise<{ readonly path: string; readonly flags: ClusterFlags }> {
  const { cell = LOCAL, path = name } = parseCellName(name) ?? {};
  if (cell === LOCAL) return { path, flags };
  const file = await withCell(flags, (local) => local.read(`${CELLS}/${cell}`));
  if (file === undefined) {
    const reason = `${name}: ${CELLS}/${cell} does not exist; create it with the endpoints of that cell`;
    throw new CliError({ code: "usage", reason });
  }
  const endpoints = Buffer.from(file.contents).toString("utf8").trim();
  return { path, flags: { ...flags, endpoints } };
}
