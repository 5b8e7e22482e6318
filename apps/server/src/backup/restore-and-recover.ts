/**
 * Creates a new cluster from the data of an old one. `restore` takes the data from a backup, and `recover` takes it
 * from the disk of the last surviving member. Both mark the new cluster's origin, so that it keeps fencing tokens
 * rising when it starts (replica-S35).
 */

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

import type { EngineName } from "@quorate/consensus";
import { fencedState, memberAddress, readOrigin, readSurvivor, type Survivor, writeMember } from "@quorate/host";
import type { Member } from "@quorate/service";
import { reasonOf, ServerError } from "@quorate/service/settings";

import { catalogue, DEFAULT_SERVICES } from "../catalogue.ts";
import { checkChainPlace } from "../chain/chain-place.ts";
import { readSavedCluster, saveCluster } from "../members/saved-cluster.ts";
import { readKept, saveKept } from "../settings/kept-settings.ts";
import { FIRST_APPLICATION_ID, unknownGroup } from "../unserved-data.ts";
import {
  type BackupSource,
  checkBackup,
  type Progress,
  readBackup,
  reporting,
  type SourceCluster,
  type SavedGroup,
} from "./backup.ts";
import {
  freshDirectory,
  isSwapping,
  occupantsOf,
  receivedFile,
  refuseIncompleteRestore,
  swap,
} from "./directory-swap.ts";
import { groupKinds } from "./group-kinds.ts";
import { checkGroups, chosenGroup, chosenGroups, chosenServices } from "./keyspaces.ts";
import { keepsOwnData, restoringOwnData } from "./own-data.ts";

export interface RestoreOptions {
  readonly file: BackupSource;
  /** The directory to restore into. It must be empty or not exist yet. */
  readonly dataDir: string;
  readonly name: string;
  /** The initial members of the new cluster. Every member must restore the same backup with the same member list. */
  readonly founders: readonly Member[];
  /** The new cluster's token. Default: that of the backup's cluster. */
  readonly clusterToken: string | undefined;
  /**
   * Whether the new cluster continues with the backup's own revisions, history and sessions, so that it hands out the
   * fencing tokens of any later writes again. It must be the same for all founders. Default false.
   */
  readonly reuseTokens?: boolean | undefined;
  /** For a backup with key spaces, the one that becomes etcd's. */
  readonly keyspace?: string | undefined;
  readonly progress?: Progress;
}

type Check = (backup: Pick<Restored, "cluster" | "groups">) => Promise<void>;

export interface Restored {
  readonly cluster: SourceCluster;
  readonly groups: readonly SavedGroup[];
  /** The names of the backup's groups that the new cluster does not get. */
  readonly omitted: readonly string[];
  /** Sentences that tell the operator which settings the restored services need. */
  readonly hints: readonly string[];
}

/**
 * Restores a backup into the data directory of one member of a new cluster.
 * @param check - Called with the backup's contents before they are restored. If it throws, no files are left behind.
 * @throws ServerError if the backup is damaged or the directory is not empty; StorageError.
 */
export async function restore(options: RestoreOptions, check?: Check): Promise<Restored> {
  const { file, dataDir, name, founders, reuseTokens = false, keyspace, progress } = options;
  const found = occupantsOf(dataDir);
  if (found.length > 0) {
    const member = path.join(dataDir, "member");
    const forEtcd = found.includes("member")
      ? `. For quorate etcd, move ${member} away, and give --data-dir ${member}`
      : "";
    const reason = `${dataDir} contains "${found[0]}": restore into an empty or a new directory${forEtcd}`;
    throw new ServerError({ code: "settings", reason });
  }
  const isNew = !fs.existsSync(dataDir);
  // Restore into a subdirectory, and move the data into place when it is complete. A node refuses to start while the
  // subdirectory exists. So create it before the slow check of the backup, in case the restore is interrupted there.
  const fresh = freshDirectory(dataDir);
  const copy = receivedFile(dataDir);
  const source = typeof file === "string" ? file : { ...file, bytes: copying(file.bytes, copy) };
  const checked = await planRestore({ ...options, file: source }, check).catch((error: unknown) => {
    fs.rmSync(copy, { force: true });
    fs.rmdirSync(fresh);
    if (isNew) fs.rmdirSync(dataDir);
    throw error;
  });
  const names = founders.map((founder) => founder.name);
  const total = checked.groups.reduce((sum, { bytes }) => sum + bytes, 0);
  const backup = await readBackup(typeof file === "string" ? file : copy);
  const saved = reporting(chosenGroups(backup.groups, keyspace), (bytes) => progress?.("written", bytes, total));
  const hints: string[] = [];
  const groups = restoringOwnData(saved, fresh, hints);
  const { services, accessFlags } = checked.cluster;
  const id = keyspace === undefined ? checked.cluster.id : `${checked.cluster.id}/${keyspace}`;
  const clusterToken = options.clusterToken ?? checked.cluster.clusterToken;
  // Two backups can agree in index and term, so only the id tells their states apart. A restore replaces no cluster,
  // because it may only be a copy beside the original.
  const origin = { state: reuseTokens ? id : fencedState(id), replaces: [] };
  await writeMember({ name, dataDir: fresh, founders: names, clusterToken, origin }, groups);
  fs.rmSync(copy, { force: true });
  saveKept(fresh, { accessFlags });
  const consensus = enginesOf(checked.groups);
  saveCluster(fresh, { clusterToken, founders: names, members: founders, services, consensus });
  swap(dataDir);
  return { ...checked, hints };
}

/** Passes a stream through unchanged, and writes a copy to `file`, which only its owner may read. */
async function* copying(bytes: AsyncIterable<Uint8Array>, file: string): AsyncGenerator<Uint8Array, void> {
  fs.writeFileSync(file, "", { mode: 0o600 });
  for await (const chunk of bytes) {
    try {
      fs.appendFileSync(file, chunk);
    } catch (error) {
      const reason = `cannot write ${file} (${reasonOf(error)}); nothing was restored`;
      throw new ServerError({ code: "settings", reason }, error);
    }
    yield chunk;
  }
}

/**
 * Verifies the whole backup file.
 * @throws ServerError
 */
async function planRestore(options: RestoreOptions, check: Check | undefined) {
  const { file, keyspace } = options;
  const saved = await checkBackup(file, options.progress);
  checkGroups(saved.groups, keyspace);
  const groups = saved.groups.flatMap((group) => chosenGroup(group, keyspace) ?? []);
  const omitted = saved.groups.filter((group) => chosenGroup(group, keyspace) === undefined).map(({ name }) => name);
  await check?.(saved);
  const cluster = { ...saved.cluster, services: chosenServices(saved.cluster.services, keyspace) };
  return { cluster, groups, omitted };
}

export interface RecoverOptions {
  /** The data directory of the surviving node, which must be stopped. */
  readonly dataDir: string;
  /** Name of the node in the new cluster. */
  readonly name: string;
  /** The node's peer address in the new cluster. If undefined, the address comes from its data or its settings. */
  readonly address: Pick<Member, "host" | "port"> | undefined;
  /** Data directories of other stopped members, which supply good copies of damaged values. */
  readonly valuesFrom?: readonly string[] | undefined;
  /** Whether to leave out the damaged values that no directory in `valuesFrom` can supply. */
  readonly omitDamaged?: boolean | undefined;
  readonly progress?: Progress;
}

interface SurvivingService extends Omit<SavedGroup, "bytes"> {
  /** Number of log entries that are missing from the disk. */
  readonly lost: number;
  /** The reason why the member had discarded this service's state, or "" if it had not. */
  readonly discarded: string;
}

/** Describes the data that a recovered cluster would start with, so that the operator can confirm the recovery. */
export interface SurvivingData {
  readonly formerName: string;
  readonly clusterId: string;
  /** The other members of the old cluster, as far as this node knows. */
  readonly others: readonly string[];
  /** The other members whose peer address is known. */
  readonly peers: readonly Member[];
  readonly services: readonly SurvivingService[];
  /** True if no service has a log entry or a snapshot, as happens when a node's first start never reached a leader. */
  readonly isEmpty: boolean;
}

/**
 * Turns a stopped node into the only member of a new cluster, which starts with everything on that node's disk.
 * @param confirm - Called before anything is changed, and returns whether to go ahead. It gets no argument if an
 *   interrupted recovery is being resumed.
 * @returns The directory, below `dataDir`, to which the old data was moved; undefined if nothing was changed.
 * @throws ServerError, StorageError; HostError for data of another release.
 */
export async function recover(
  options: RecoverOptions,
  confirm: (surviving?: SurvivingData) => boolean | Promise<boolean>,
): Promise<string | undefined> {
  const { dataDir, name, address, progress } = options;
  refuseIncompleteRestore(dataDir);
  if (isSwapping(dataDir)) return (await confirm()) ? swap(dataDir) : undefined;
  const kept = readKept(dataDir);
  // `survivor` locks the data directory. The lock is released when `survivor` is closed at the end of this function.
  const survivor = await readRepaired(options);
  const saved = readSavedCluster(dataDir);
  const addressOf = (member: string) => formerAddress(member, survivor, saved?.members);
  const founder = { name, ...(address ?? addressOf(survivor.name)) };
  const others = survivor.members.map((other) => ({ name: other, ...addressOf(other) }));
  const { clusterToken, clusterIdentity } = survivor;
  const replaces = clusterIdentity
    ? [clusterIdentity.id, ...clusterIdentity.origin.replaces]
    : (readOrigin(dataDir)?.replaces ?? []);
  const origin = { state: fencedState(randomBytes(6).toString("hex")), replaces };
  const services = survivor.groups.map(
    ({ id, name: service, engine, index, term, timeMs, lost, discarded, omitted }) => {
      return { id, name: service, engine, index, term, timeMs, lost, discarded, omitted };
    },
  );
  const left = catalogue.filter(({ groupId }) => survivor.others.includes(groupId));
  try {
    if (services.length === 0 && left.length > 0) throw nothingToRecover(dataDir);
    // A recovery would leave a chain behind in the old data, which is deleted later.
    checkChainPlace(dataDir, [], false);
    const survivingData = {
      formerName: survivor.name,
      clusterId: clusterIdentity?.id ?? "",
      others: survivor.members,
      peers: others.filter(({ port }) => port > 0),
      services,
      isEmpty: survivor.groups.every(({ isEmpty }) => isEmpty),
    };
    if (!(await confirm(survivingData))) return undefined;
    const groups = reporting(survivor.groups, (bytes) => progress?.("written", bytes));
    const fresh = freshDirectory(dataDir);
    await writeMember({ name, dataDir: fresh, founders: [name], clusterToken, origin }, groups).catch(
      (error: unknown) => {
        // Remove the incomplete copy. If the disk is full, the node needs that space to run again with its old data.
        fs.rmSync(fresh, { recursive: true, force: true });
        throw error;
      },
    );
    const withData = catalogue.filter(({ groupId }) => services.some(({ id }) => id === groupId));
    const running = saved?.services ?? DEFAULT_SERVICES;
    saveKept(fresh, kept);
    saveCluster(fresh, {
      clusterToken,
      founders: [name],
      members: [founder],
      services: [...new Set([...running, ...withData.map((service) => service.name)])],
      consensus: enginesOf(services),
    });
    return swap(dataDir);
  } finally {
    await survivor.close();
  }
}

/**
 * Reads the data directory to recover, and replaces its damaged values with good copies from the directories in
 * `valuesFrom`.
 */
async function readRepaired({ dataDir, valuesFrom = [], omitDamaged = false }: RecoverOptions): Promise<Survivor> {
  const kindOf = await groupKinds(dataDir);
  const donors: Survivor[] = [];
  try {
    // The directories that supply replacement values may be damaged too. That is safe, because values are matched by
    // their content, so a bad copy is never used.
    for (const directory of valuesFrom) donors.push(await readSurvivor(directory, kindOf, { omitsDamaged: true }));
    const checkedKindOf: typeof kindOf = (id) => {
      checkRecoverable(dataDir, id);
      return kindOf(id);
    };
    return await readSurvivor(dataDir, checkedKindOf, { donors, omitsDamaged: omitDamaged });
  } finally {
    for (const donor of donors) await donor.close();
  }
}

/** @throws ServerError if a recovery cannot read the group with this id, and so would leave it behind. */
function checkRecoverable(dataDir: string, id: number): void {
  const finding =
    id >= FIRST_APPLICATION_ID
      ? "holds a state of a program that calls replicate, which recover cannot read: start that program, and use quorate backup --serializable and quorate restore instead"
      : unknownGroup(id);
  if (finding !== undefined) throw new ServerError({ code: "settings", reason: `${dataDir} ${finding}` });
}

function nothingToRecover(dataDir: string): ServerError {
  const reason = `${dataDir} contains only an Ethereum chain, which recover cannot take over: nothing was changed. Start the node, and use quorate backup --serializable and quorate restore instead`;
  return new ServerError({ code: "settings", reason });
}

/**
 * Returns the peer address that a member had in the old cluster. If the data has no address, the port is 0, which means
 * "use the port from the settings".
 */
function formerAddress(
  name: string,
  { groups }: Survivor,
  saved: readonly Member[] = [],
): Pick<Member, "host" | "port"> {
  const listed = groups.flatMap(({ configuration: { traits } }) => {
    return memberAddress(traits.find(({ node }) => node === name)?.address) ?? [];
  });
  const known = listed[0] ?? saved.find((member) => member.name === name);
  return { host: known?.host ?? "127.0.0.1", port: known?.port ?? 0 };
}

function enginesOf(groups: readonly Pick<SavedGroup, "id" | "engine">[]): ReadonlyMap<string, EngineName> {
  const withLogs = catalogue.filter((service) => !keepsOwnData(service));
  const engines = withLogs.flatMap(({ groupId, name }) => {
    const group = groups.find(({ id }) => id === groupId);
    return group === undefined ? [] : [[name, group.engine] as const];
  });
  return new Map(engines);
}
