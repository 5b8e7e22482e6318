/**
 * `quorate zookeeper`: runs a server from a `zoo.cfg`, converts its data back, and imports and exports trees in ZooKeeper's
 * format.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";

import { MalformedInput } from "@quorate/kernel";
import {
  convertBack,
  jvmOptions,
  readDataDirectory,
  readZooConfig,
  writeSnapshotFile,
  ZooConfigError,
} from "@quorate/zookeeper";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { findInherited } from "../locks/inherited.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { finalPlace, ZooKeeperProcess } from "./run.ts";

export interface AdminFlags {
  readonly admin: string;
  readonly auth: string;
  readonly logDir?: string;
}

/** Runs a server until it is stopped or fails. */
export async function serve(file: string, properties: readonly string[], terminal: Terminal): Promise<ExitStatus> {
  const stop = new AbortController();
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.once(signal, () => stop.abort());
  const { ignoresHangup } = findInherited();
  process.on("SIGHUP", () => ignoresHangup || stop.abort());
  return withUsageErrors(() => {
    const options = [...jvmOptions(file, process.env), ...properties.map((each) => `-D${each}`)];
    return new ZooKeeperProcess(() => readZooConfig(file, options), terminal, stop.signal).run();
  });
}

/** Converts a stopped server's data back to Apache ZooKeeper's format. */
export function convertDirectory(file: string, terminal: Terminal): Promise<ExitStatus> {
  return withUsageErrors(async () => {
    const config = readZooConfig(file, jvmOptions(file, process.env));
    const place = finalPlace(config);
    if (place === undefined) throw new ZooConfigError(`${config.dataLogDir} contains no Quorate data`);
    const snapshot = await convertBack(config, place.dataDir);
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
  const tree = await readDataDirectory(directory, flags.logDir).catch((error: unknown) => {
    if (!(error instanceof MalformedInput)) throw error;
    throw new CliError({ code: "usage", reason: error.message });
  });
  const records = [...tree.records()];
  terminal.write(`${records.length} nodes up to zxid 0x${tree.zxid.toString(16)} ...\n`);
  const body = Buffer.concat([...writeSnapshotFile(records, tree.zxid)]);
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
      const reason = error.cause instanceof Error ? error.cause.message : error.message;
      throw new CliError({ code: "unreachable", endpoints: [endpoint], reason, absent: false });
    },
  );
  if (response.ok) return response;
  const { error } = (await response.json()) as { error: string };
  throw new CliError({ code: "refused", endpoint, reason: error });
}
