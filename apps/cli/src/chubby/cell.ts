/** Helpers that connect a command to a Chubby cell (a Chubby cluster) and close the session afterwards. */

import { Chubby, type ChubbyOptions, LOCAL, parseCellName } from "@quorate/chubby/client";
import { HTTP } from "@quorate/server/settings";

import { type ClusterFlags, endpointsOf } from "../cluster/endpoints.ts";
import { CliError } from "../errors.ts";

/**
 * How long a short command waits for a master before it gives up. A long-running command applies this limit only to its
 * first connection.
 */
const TIMEOUT_MS = 5000;

/** Runs `work` with a new Chubby client, and closes the client afterwards. */
export async function withCell<T>(
  flags: ClusterFlags,
  work: (cell: Chubby) => Promise<T>,
  more: Partial<ChubbyOptions> = { timeoutMs: TIMEOUT_MS },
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

/** Like {@link withCell}, but connects to the cell that holds the file `name`, which may be a remote cell. */
export async function withFile<T>(
  name: string,
  flags: ClusterFlags,
  work: (cell: Chubby, path: string) => Promise<T>,
): Promise<T> {
  const found = await locate(name, flags);
  return withCell(found.flags, (cell) => work(cell, found.path));
}

/**
 * Like {@link withFile}, for long-running commands. Once connected, the command keeps waiting while the cell elects a
 * new master.
 */
export async function withFileForLong<T>(
  name: string,
  flags: ClusterFlags,
  work: (cell: Chubby, path: string) => Promise<T>,
  options: Pick<ChubbyOptions, "onEvent"> = {},
): Promise<T> {
  const found = await locate(name, flags);
  const begin = async (cell: Chubby): Promise<T> => {
    await cell.connect({ timeoutMs: TIMEOUT_MS });
    return work(cell, found.path);
  };
  return withCell(found.flags, begin, options);
}

/**
 * Returns the result of `wait`, or undefined if SIGINT or SIGTERM arrives first. A signal also closes the session, so
 * that its locks and its positions in lock queues are released at once.
 */
export async function untilSignal<T>(cell: Chubby, wait: () => Promise<T>): Promise<T | undefined> {
  let onSignal = (): void => {};
  const stopped = new Promise<undefined>((resolve) => {
    onSignal = () => {
      void cell.close({ timeoutMs: 0 });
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

/** The directory that lists remote cells. Each file in it is named after a cell and contains that cell's endpoints. */
const CELLS = "/cells";

/**
 * Resolves a name to a cell and a path. For example, `/ls/eu/config` is `/config` in the cell whose endpoints are in
 * `/cells/eu`.
 */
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
