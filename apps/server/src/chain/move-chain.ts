/**
 * Moves an Ethereum chain from the directory of a cluster's member into one of its own. A chain has two parts there:
 * its store, and the consensus engine's records in the write-ahead log, which say what the validator has signed.
 *
 * The move may be killed at any step, and a second call completes it. It first writes a copy on which no node starts.
 * Then it renames the old store, and only after that it puts the copy in place. So there are never two directories from
 * which the same key would sign.
 */

import fs from "node:fs";
import path from "node:path";

import {
  chainDirectory,
  type DerivedValidator,
  ethereum,
  holdsChain,
  loadStoppedChain,
} from "@quorate/ethereum/service";
import { givenName, readAdmissionState } from "@quorate/host";
import { ServerError } from "@quorate/service/settings";
import { DataDirectory, replaceFile, syncDirectorySync } from "@quorate/storage";

import { readSavedCluster, saveCluster } from "../members/saved-cluster.ts";
import { foundersOf, MOVED_TO, movedDirectory, movedTo, STAGE_PREFIX } from "./chain-place.ts";

export interface MovedChain {
  /** The node's `--name`. */
  readonly name: string;
  /** The chain's initial validators if the cluster ran it without `--validators`, and otherwise none. */
  readonly derived: readonly Omit<DerivedValidator, "key">[];
  /** The file with the node's key, if it is one of those validators. */
  readonly keyFile: string | undefined;
}

type Rename = (from: string, to: string) => void;

const KEY_FILE = "validator.key";
const FORMAT = "FORMAT";

/**
 * @param to - A directory that is empty or does not exist. It may be on another file system.
 * @param rename - Lets a test interrupt the move.
 * @throws ServerError; StorageError if a node uses the directory; HostError if this release cannot read the chain.
 */
export async function moveChain(dataDir: string, to: string, rename: Rename = fs.renameSync): Promise<MovedChain> {
  const { derivedValidators } = await loadStoppedChain();
  const target = path.resolve(to);
  const source = await DataDirectory.openExisting({ path: dataDir });
  try {
    const name = givenName(source.identity.nodeId);
    const stage = path.join(target, STAGE_PREFIX + source.identity.directoryId);
    const founders = foundersOf(dataDir);
    checkMove(dataDir, target, stage);
    if (holdsChain(dataDir)) {
      const own = (await derivedValidators(chainDirectory(dataDir), founders)).find((each) => each.name === name);
      await writeCopy(source, stage, name, own?.key);
      replaceFile(path.join(chainDirectory(dataDir), MOVED_TO), target);
      rename(chainDirectory(dataDir), movedDirectory(dataDir));
    }
    closeOldPlace(dataDir, target);
    if (fs.existsSync(stage)) install(stage, target, rename);
    // Read the old store, because the command may be repeated while the chain's node already uses the new one.
    const derived = await derivedValidators(movedDirectory(dataDir), founders);
    const keyFile = path.join(target, KEY_FILE);
    return { name, derived, keyFile: fs.existsSync(keyFile) ? keyFile : undefined };
  } finally {
    await source.close();
  }
}

function checkMove(dataDir: string, target: string, stage: string): void {
  const refuse = (reason: string): never => {
    throw new ServerError({ code: "settings", reason: `${reason}. Nothing was changed` });
  };
  const earlier = movedTo(dataDir);
  if (earlier === target && !holdsChain(dataDir) && (fs.existsSync(stage) || holdsChain(target))) return;
  if (earlier !== undefined) refuse(`the Ethereum chain of ${dataDir} was already moved to ${earlier}`);
  if (!holdsChain(dataDir)) refuse(`${dataDir} has no Ethereum chain`);
  if ((target + path.sep).startsWith(path.resolve(dataDir) + path.sep)) refuse(`--to must be outside of ${dataDir}`);
  const names = fs.existsSync(target) ? fs.readdirSync(target) : [];
  const found = names.find((name) => name !== "lost+found" && name !== path.basename(stage));
  if (found !== undefined) refuse(`${target} contains "${found}": choose a new directory for --to`);
}

/** Durably writes a complete data directory with only the chain. */
async function writeCopy(source: DataDirectory, stage: string, name: string, key: string | undefined): Promise<void> {
  const { clusterToken } = source.identity;
  fs.rmSync(stage, { recursive: true, force: true });
  const copy = await DataDirectory.open({ path: stage, clusterToken, nodeId: name });
  const failures: unknown[] = [];
  const options = { onDurable: () => {}, onFailure: (error: unknown) => void failures.push(error) };
  try {
    const log = await copy.openWal(options, () => {});
    await source.openWal(options, (group, record) => {
      if (group === ethereum.groupId) log.append(group, record);
    });
  } finally {
    await copy.close();
  }
  if (failures.length > 0) throw failures[0];
  copyStore(chainDirectory(source.path), chainDirectory(stage));
  // The cluster has gone on without a quarantined disk, so the key may have signed more than this log knows.
  if (readAdmissionState(source.path)?.quarantine !== undefined) await (await loadStoppedChain()).forgetSigning(stage);
  if (key !== undefined) fs.writeFileSync(path.join(stage, KEY_FILE), key, { mode: 0o600, flush: true });
  const members = [{ name, host: "127.0.0.1", port: 0 }];
  saveCluster(stage, { clusterToken, founders: [name], members, services: [ethereum.name], consensus: new Map() });
}

function copyStore(from: string, to: string): void {
  fs.mkdirSync(to);
  for (const name of fs.readdirSync(from).filter((each) => !each.startsWith(MOVED_TO))) {
    const [original, copy] = [path.join(from, name), path.join(to, name)];
    // LevelDB never changes a table, so both stores can share it. The move then needs almost no space or time.
    if (name.endsWith(".ldb") && tryLink(original, copy)) continue;
    fs.writeFileSync(copy, fs.readFileSync(original), { flush: true });
  }
  syncDirectorySync(to);
}

/** Creates a hard link. Returns false if that is impossible, as it is between two file systems. */
function tryLink(original: string, link: string): boolean {
  try {
    fs.linkSync(original, link);
    return true;
  } catch {
    return false;
  }
}

/** Makes sure that no node of any release runs a chain in the old directory again. */
function closeOldPlace(dataDir: string, target: string): void {
  // The first release would create an empty store here, and sign from its old log. It cannot do that in a file.
  replaceFile(chainDirectory(dataDir), `quorate chain move has moved the chain to ${target}\n`);
  const saved = readSavedCluster(dataDir);
  const services = saved?.services.filter((service) => service !== ethereum.name) ?? [];
  if (saved !== undefined && services.length > 0) saveCluster(dataDir, { ...saved, services });
}

/** Moves the copy into place. `FORMAT` comes last, because a node refuses a directory without it. */
function install(stage: string, target: string, rename: Rename): void {
  const names = fs.readdirSync(stage);
  for (const batch of [names.filter((name) => name !== FORMAT), names.filter((name) => name === FORMAT)]) {
    for (const name of batch) rename(path.join(stage, name), path.join(target, name));
    syncDirectorySync(target);
  }
  fs.rmdirSync(stage);
}
