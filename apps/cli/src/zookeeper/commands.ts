/**
 * `quorate zookeeper`: runs a server from a `zoo.cfg`, rehearses the conversion of its data, converts it back, and
 * imports and exports trees in ZooKeeper's format.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";

import { isError, MalformedInput } from "@quorate/kernel";
import { readSavedCluster } from "@quorate/server";
import {
  convertBack,
  hexOf,
  jvmOptions,
  nodeDirectory,
  placeOf,
  readDataDirectory,
  readZooConfig,
  rehearse,
  writeSnapshotFile,
  ZooConfigError,
} from "@quorate/zookeeper";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { findInherited } from "../locks/inherited.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { settingsReader } from "./node-settings.ts";
import { tokenOf, ZooKeeperProcess } from "./run.ts";

export interface AdminFlags {
  readonly admin: string;
  readonly auth: string;
  readonly logDir?: string;
}

/** Runs a server until it is stopped or fails. */
export async function serve(file: string, properties: readonly string[], terminal: Terminal): Promise<ExitStatus> {
  const stop = new AbortController();
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.on(signal, () => stop.abort());
  const { ignoresHangup } = findInherited();
  process.on("SIGHUP", () => ignoresHangup || stop.abort());
  return withUsageErrors(() => {
    const options = optionsOf(file, properties);
    return new ZooKeeperProcess(() => readZooConfig(file, options), terminal, stop.signal).run();
  });
}

/**
 * Does what a server's first start does with its settings and with ZooKeeper's files, but in a temporary directory, and
 * prints the result.
 * @param copy - A copy of the server's `dataDir`. Without it, the directories in `zoo.cfg` are read.
 */
export function rehearseConversion(
  file: string,
  copy: string | undefined,
  { D: properties, logDir }: { readonly D: readonly string[]; readonly logDir?: string },
  terminal: Terminal,
): Promise<ExitStatus> {
  return withUsageErrors(async () => {
    const directories = copy === undefined ? undefined : { dataDir: copy, dataLogDir: logDir };
    if (copy === undefined && logDir !== undefined) throw new ZooConfigError("--log-dir needs the copy of dataDir too");
    const config = readZooConfig(file, optionsOf(file, properties), directories);
    for (const note of config.notes) terminal.warn(`${file}: ${note}`);
    const place = placeOf(config, tokenOf());
    const settings = settingsReader(
      place,
      config,
      () => config,
      () => {},
    )();
    const quota = (name: string): number => Number(Reflect.get(settings.serviceSettings.get("zookeeper")!, name));
    const quotas = { zookeeperBytes: quota("zookeeperBytes"), zookeeperMemoryBytes: quota("zookeeperMemoryBytes") };
    const result = await rehearse(config, place, quotas, (text) => terminal.warn(`quorate: ${text}`));
    const rows = {
      files: result.files.map((each) => path.basename(each)).join(", "),
      "last zxid": hexOf(result.state.zxid),
      hash: result.state.hash,
      nodes: `${result.nodes}, of which ${result.ephemerals} are ephemeral`,
      sessions: result.sessions,
      memory: `${megabytes(result.memoryBytes)} of ${megabytes(result.maxMemoryBytes)}`,
      disk: megabytes(result.diskBytes),
      time: `${(result.durationMs / 1000).toFixed(1)} s`,
    };
    for (const [name, value] of Object.entries(rows)) terminal.write(`${name.padEnd(11)}${value}\n`);
    terminal.write(`Server ${config.id} can be converted. Its files were not changed.\n`);
  });
}

function megabytes(bytes: number): string {
  return `${Math.ceil(bytes / 1e6)} MB`;
}

function optionsOf(file: string, properties: readonly string[]): readonly string[] {
  return [...jvmOptions(file, process.env), ...properties.map((each) => `-D${each}`)];
}

/** Converts a stopped server's data back to Apache ZooKeeper's format. */
export function convertDirectory(file: string, terminal: Terminal): Promise<ExitStatus> {
  return withUsageErrors(async () => {
    const config = readZooConfig(file, jvmOptions(file, process.env));
    const dataDir = nodeDirectory(config);
    if (readSavedCluster(dataDir) === undefined)
      throw new ZooConfigError(`${config.dataLogDir} contains no Quorate data`);
    const snapshot = await convertBack(config, dataDir);
    terminal.write(
      `${snapshot}: start ZooKeeper; if the name of this file differs between the servers, first replace the other servers' files with the last leader's\n`,
    );
  });
}

async function withUsageErrors(work: () => Promise<void>): Promise<ExitStatus> {
  try {
    await work();
    return EXIT.fine;
  } catch (error) {
    throw error instanceof ZooConfigError ? new CliError({ code: "usage", reason: error.message }) : error;
  }
}

export async function importDirectory(directory: string, flags: AdminFlags, terminal: Terminal): Promise<ExitStatus> {
  const { tree, skipped } = await readDataDirectory(directory, flags.logDir).catch((error: unknown) => {
    if (!(error instanceof MalformedInput)) throw error;
    throw new CliError({ code: "usage", reason: error.message });
  });
  for (const reason of skipped) terminal.warn(`quorate: ${reason}; the import uses earlier files instead`);
  const records = [...tree.records()];
  terminal.write(`${records.length} nodes up to zxid ${hexOf(tree.zxid)} ...\n`);
  const body = Buffer.concat([...writeSnapshotFile(records, { lastZxid: tree.zxid })]);
  await request(flags, "restore", { method: "POST", body });
  terminal.write("imported; clients must open new sessions\n");
  return EXIT.fine;
}

export async function exportDirectory(directory: string, flags: AdminFlags, terminal: Terminal): Promise<ExitStatus> {
  // Ask for a snapshot without the trailing zxid, so that ZooKeeper can read it with `digest.enabled` on or off. The
  // file name contains the zxid anyway.
  const response = await request(flags, "snapshot?last_zxid=false", {});
  const snapshot = new Uint8Array(await response.arrayBuffer());
  const zxid = (response.headers.get("last_zxid") ?? "0").replace(/^0x/, "");
  const file = path.join(directory, "version-2", `snapshot.${zxid}`);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, snapshot, { flag: "wx" });
  terminal.write(`${file}: copy its directory version-2 into the empty dataDir of each server\n`);
  return EXIT.fine;
}

async function request(flags: AdminFlags, command: string, init: RequestInit): Promise<Response> {
  const { admin: endpoint, auth } = flags;
  if (!/^https?:\/\//.test(endpoint) || !URL.canParse(endpoint)) {
    throw new CliError({ code: "usage", reason: `--admin ${endpoint}: use http://HOST:PORT` });
  }
  const headers = { authorization: `digest ${auth}` };
  const response = await fetch(new URL(`/commands/${command}`, endpoint), { ...init, headers }).catch(
    (error: Error) => {
      const reason = isError(error.cause) ? error.cause.message : error.message;
      throw new CliError({ code: "unreachable", endpoints: [endpoint], reason, absent: false });
    },
  );
  if (response.ok) return response;
  const { error } = (await response.json()) as { error: string };
  throw new CliError({ code: "refused", endpoint, reason: error });
}
