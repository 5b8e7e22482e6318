/**
 * Converts ZooKeeper's files (`version-2`) into a node's data directory, and back, while no server runs.
 *
 * Each founder converts its own files. The result is its initial state, so only servers with equal states found an
 * ensemble together. choice.ts explains how servers with different states come to agree on one.
 */

import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

import { initialState, readOrigin, readSurvivor, writeMember } from "@quorate/host";
import { encode } from "@quorate/kernel";
import { reasonOf } from "@quorate/service/settings";
import { repairSmallFile, readSmallFile, writeSmallFile, syncDirectorySync } from "@quorate/storage";

import { ZooConfigError } from "../compat/config-error.ts";
import type { ServerPlacement } from "../compat/place.ts";
import type { ZooConfig } from "../compat/zoo-config.ts";
import { GROUP } from "../settings.ts";
import { sessionCodec } from "../state/results.ts";
import { CONFIG_NODE, ZooKeeperStore } from "../state/store.ts";
import type { ConvertedState } from "./choice.ts";
import { type DirectoryContent, EPOCH, FOLDER, readDataDirectory } from "./data-directory.ts";
import { importedSessions } from "./imported-sessions.ts";
import type { ImportedTree } from "./imported-tree.ts";
import { exportTree, loadCommands } from "./transfer.ts";

/** The id of an initial state that was converted from ZooKeeper's data. It has the zxid, the epoch and the hash. */
const STATE_ID = /^converted-([\da-f]+)-(\d+)-([\da-f]+)$/;

/** Name of the file that lists ZooKeeper's data files which have already been converted. */
const CONVERTED_LIST = "quorate.replaced";
/** Name of the file in a founder's data directory that says which files it has converted. */
const SOURCES = "converted";

/** A tree in the form in which a cluster begins with it. */
export interface Converted {
  readonly machine: ZooKeeperStore;
  readonly state: ConvertedState;
}

/**
 * Lists ZooKeeper's snapshots and logs that have not been converted yet. `snapshot.0` is ignored, because it is an
 * empty tree.
 */
export function unconvertedFiles(config: ZooConfig): readonly string[] {
  const list = readSmallFile(path.join(config.dataLogDir, CONVERTED_LIST), parseList);
  const replaced = list === undefined || list === "damaged" ? [] : list;
  return originalFiles(config).filter((name) => !replaced.includes(name));
}

/** Records ZooKeeper's files as converted. They stay on disk, but are not converted again. */
export function markConverted(config: ZooConfig): void {
  const files = originalFiles(config);
  if (files.length > 0) writeSmallFile(path.join(config.dataLogDir, CONVERTED_LIST), { files });
}

/** Restores a damaged copy of the list of converted files, and returns the paths of those that it has restored. */
export function repairConverted(config: ZooConfig): readonly string[] {
  return repairSmallFile(path.join(config.dataLogDir, CONVERTED_LIST), parseList);
}

function parseList({ files }: Readonly<Record<string, unknown>>): readonly unknown[] | undefined {
  return Array.isArray(files) ? files : undefined;
}

/**
 * Converts ZooKeeper's files into the data directory of a founding server, unless that has been done. Resolves to the
 * state in that directory.
 * @param warn - Receives a warning for each snapshot that was skipped.
 * @throws ZooConfigError if the files are damaged; StorageError
 */
export async function convert(
  config: ZooConfig,
  place: ServerPlacement,
  warn: (text: string) => void,
): Promise<ConvertedState> {
  const sources = readSmallFile(path.join(place.dataDir, SOURCES), ({ files }) => ({ files }));
  // Keep the directory, because it may have another server's tree, and the server may have voted for that.
  if (typeof sources !== "object" || sources.files !== fingerprintOf(config, place)) {
    await writeConverted(config, place, await readConverted(config, warn), "keep");
  }
  return stateIn(place.dataDir)!;
}

/**
 * Reads ZooKeeper's files, and builds the state with which a cluster would begin.
 * @throws ZooConfigError if the files are damaged.
 */
export async function readConverted(
  config: ZooConfig,
  warn: (text: string) => void,
): Promise<Converted & DirectoryContent> {
  const content = await readDataDirectory(config.dataDir, config.dataLogDir, config).catch((error: unknown) => {
    throw new ZooConfigError(`cannot convert ZooKeeper's data: ${reasonOf(error)}`);
  });
  for (const reason of content.skipped) warn(`${reason}; the conversion uses earlier files instead`);
  for (const place of content.uncheckedGaps) {
    warn(
      `without digests, a deleted log with transactions ${place} would go unnoticed: compare the servers' numbers of nodes`,
    );
  }
  const { zxid } = content.tree;
  const epoch = Math.max(currentEpoch(config), Math.floor(zxid / EPOCH));
  return { ...content, ...loadTree(content.tree, { zxid, epoch }) };
}

/** Loads a tree and its sessions into a state machine. */
export function loadTree(tree: ImportedTree, { zxid, epoch }: Omit<ConvertedState, "hash">): Converted {
  // Leave out `/zookeeper/config`, which differs between the servers and does not exist in ZooKeeper 3.4.
  tree.nodes.delete(CONFIG_NODE);
  // All servers with the same tree must get the same hash, so sort the nodes.
  const records = [...tree.records(true)].toSorted((a, b) => (a.path < b.path ? -1 : 1));
  const machine = new ZooKeeperStore();
  const hash = createHash("sha256");
  for (const command of loadCommands(records, 0)) {
    hash.update(command);
    machine.apply(command, { index: 0, timeMs: 0 });
  }
  for (const session of importedSessions(tree.sessions)) {
    hash.update(encode(sessionCodec, session));
    machine.sessions.put(session);
  }
  // Even if the current epoch has no transactions, clients may have seen its first zxid. We must continue above that
  // zxid, because a server refuses clients that are ahead of it.
  machine.zxid = (epoch + 1) * EPOCH + 1;
  return { machine, state: { zxid, epoch, hash: hash.digest("hex").slice(0, 32) } };
}

/**
 * Writes a founder's data directory.
 * @param former - Whether an existing directory is deleted, or kept under another name.
 * @throws StorageError
 */
export async function writeConverted(
  config: ZooConfig,
  place: ServerPlacement,
  { machine, state }: Converted,
  former: "keep" | "delete",
): Promise<void> {
  const { name, dataDir, founders, clusterToken } = place;
  const origin = { state: `converted-${state.zxid.toString(16)}-${state.epoch}-${state.hash}`, replaces: [] };
  const fresh = `${dataDir}.tmp`;
  fs.rmSync(fresh, { recursive: true, force: true });
  const first = initialState(GROUP.groupId, { name: GROUP.name, machine }, config.engine);
  await writeMember({ name, dataDir: fresh, founders, clusterToken, origin }, [first]);
  writeSmallFile(path.join(fresh, SOURCES), { files: fingerprintOf(config, place) });
  const aside = fs.existsSync(dataDir) ? setAside(dataDir) : undefined;
  move(fresh, dataDir);
  if (aside !== undefined && former === "delete") fs.rmSync(aside, { recursive: true });
}

/** Returns the state that an initial state's id stands for, or undefined if it does not come from a conversion. */
export function parseState(id: string = ""): ConvertedState | undefined {
  const [, zxid = "", epoch, hash] = STATE_ID.exec(id) ?? [];
  return hash === undefined ? undefined : { zxid: Number.parseInt(zxid, 16), epoch: Number(epoch), hash };
}

/** Returns the state that a conversion has written into a directory, if one has. */
export function stateIn(dataDir: string): ConvertedState | undefined {
  return parseState(readOrigin(dataDir)?.state);
}

/**
 * Returns a hash that changes if ZooKeeper runs again, its files are replaced, or `zoo.cfg` describes another ensemble.
 */
function fingerprintOf(config: ZooConfig, { founders, clusterToken, foundingSettings }: ServerPlacement): string {
  const files = originalPaths(config).map((file) => {
    const { size, mtimeMs } = fs.statSync(file);
    return `${path.basename(file)} ${size} ${mtimeMs}`;
  });
  const facts = [files.toSorted(), founders, clusterToken, foundingSettings, config.engine, config.hasOldTtlNodes];
  return createHash("sha256").update(JSON.stringify(facts)).digest("hex");
}

/**
 * Converts a stopped node's data back: replaces `version-2` with a snapshot of its tree. The node's directory and the
 * former files are renamed, not deleted. Resolves to the snapshot's path, which ends with its zxid.
 * @throws ZooConfigError if entries are damaged; StorageError if the node runs.
 */
export async function convertBack(config: ZooConfig, directory: string): Promise<string> {
  const machine = new ZooKeeperStore();
  const survivor = await readSurvivor(directory, (id) => {
    return id === GROUP.groupId ? { name: GROUP.name, machine } : undefined;
  });
  const folder = path.join(config.dataDir, FOLDER);
  const name = `snapshot.${machine.zxid.toString(16)}`;
  const fresh = path.join(config.dataDir, "snapshot.tmp");
  try {
    if (survivor.groups.some(({ lost, discarded }) => lost > 0 || discarded !== "")) {
      throw new ZooConfigError(`${directory} is damaged: convert the data of another server`);
    }
    // Leave out the trailing zxid, so that ZooKeeper can read the file whatever `digest.enabled` says.
    await fs.promises.writeFile(fresh, exportTree(machine, { hasZxid: false }), { flush: true });
  } finally {
    await survivor.close();
  }
  for (const each of foldersOf(config)) {
    if (fs.existsSync(each)) setAside(each);
    fs.mkdirSync(each);
  }
  move(fresh, path.join(folder, name));
  fs.rmSync(path.join(config.dataLogDir, CONVERTED_LIST), { force: true });
  setAside(directory);
  return path.join(folder, name);
}

/** Renames a directory that is no longer used. Returns its new path. */
function setAside(directory: string): string {
  const aside = `${directory}.old-${Date.now()}`;
  move(directory, aside);
  return aside;
}

function move(from: string, to: string): void {
  fs.renameSync(from, to);
  syncDirectorySync(path.dirname(to));
}

/** Reads the epoch of the last leader that this server followed. A standalone server has none. */
function currentEpoch({ dataDir }: ZooConfig): number {
  const file = path.join(dataDir, FOLDER, "currentEpoch");
  return (fs.existsSync(file) && Number.parseInt(fs.readFileSync(file, "utf8"), 10)) || 0;
}

function originalFiles(config: ZooConfig): readonly string[] {
  return originalPaths(config).map((file) => path.basename(file));
}

function originalPaths(config: ZooConfig): readonly string[] {
  return foldersOf(config).flatMap((folder) => {
    const names = fs.existsSync(folder) ? fs.readdirSync(folder) : [];
    return names.filter((name) => /^(log|snapshot)\.[1-9a-f]/.test(name)).map((name) => path.join(folder, name));
  });
}

function foldersOf({ dataDir, dataLogDir }: ZooConfig): readonly string[] {
  return [...new Set([dataDir, dataLogDir].map((directory) => path.resolve(directory, FOLDER)))];
}
