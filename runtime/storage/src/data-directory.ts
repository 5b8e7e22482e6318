/**
 * The data directory of one node: its owner, its format, and a lock against a
 * second process.
 *
 *     FORMAT          "quorate data 6": decides whether the rest can be read
 *     identity.json   formatVersion, directoryId, seed (the cluster token), nodeId, created, hasLog; with a copy
 *                     (see small-file.ts)
 *     lock.*          the process that uses it (see lock.ts)
 *     wal/            the write-ahead log and the checkpoints, or a link to them (see log-directory.ts)
 *
 * A damaged FORMAT or identity is written again from an intact copy of the identity.
 * Nothing else in it is touched. A directory with other files and no FORMAT is
 * refused, so that a mistyped path does no damage.
 */

import { isError } from "@quorate/kernel";
import { randomUUID } from "node:crypto";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";

import { type Visitor } from "./checkpoint-file.ts";
import { type Disk, Files } from "./disk.ts";
import { errnoOf, isUnreadable, type Owner, StorageError } from "./errors.ts";
import { DirectoryLock, isLockName, lockHolder, machineProcesses, type Processes } from "./lock.ts";
import { nodeDisk } from "./node-disk.ts";
import { copiesOf, decodeSmallFile, encodeSmallFile } from "./small-file.ts";
import { Wal } from "./wal.ts";
import { type WalOptions } from "./wal-options.ts";

export interface DataDirectoryOptions extends Owner {
  /** The directory's path. It is created, with its parents, if it does not exist. */
  readonly path: string;
  /** The file system to use. Default: the local disk. */
  readonly disk?: Disk;
  /** Tells whether a lock's holder is still running. Default: the processes of this machine. */
  readonly processes?: Processes;
}

/** The content of identity.json. */
export interface Identity extends Owner {
  readonly formatVersion: number;
  /** A random id that is created with the directory, so that a replaced directory has a different one. */
  readonly directoryId: string;
  /** Time of creation, ISO 8601. */
  readonly created: string;
  /** Whether the directory has ever had a log. If so, a missing log is an error. */
  readonly hasLog: boolean;
}

interface Claim {
  readonly identity: Identity;
  /** The paths of the damaged files that were written again. */
  readonly repaired: readonly string[];
}

const FORMAT = 6;
const FORMAT_TEXT = `quorate data ${FORMAT}\n`;
const FORMAT_NAME = "FORMAT";
const IDENTITY_NAME = "identity.json";
export const WAL_NAME = "wal";
/** The file that allows a directory's node to found a cluster. It may be there before the node has ever started. */
export const INIT_NAME = "INIT";
const BOTH_DAMAGED = "neither it nor its copy is intact";
const SMALL_BYTES = 64 * 1024;
const OURS: ReadonlySet<string> = new Set([
  FORMAT_NAME,
  `${FORMAT_NAME}.tmp`,
  ...copiesOf(IDENTITY_NAME).flatMap((name) => [name, `${name}.tmp`]),
  WAL_NAME,
  INIT_NAME,
  "lost+found",
]);

/** An open data directory. No other process can open it until it is closed. */
export class DataDirectory {
  readonly path: string;
  /** The paths of the small files that were damaged, and were written again when the directory was opened. */
  readonly repaired: readonly string[];
  private readonly files: Files;
  private readonly disk: Disk;
  private readonly lock: DirectoryLock;
  private current: Identity;
  private wal: Wal | undefined;

  /**
   * Opens a directory or creates one for this owner.
   *
   * @throws StorageError `locked`, `identityMismatch`, `corruptIdentity`, `notADataDirectory`,
   * `nodesBelow`, `unsupportedFormat`, `io`, `diskFull`; no file was changed then.
   */
  static async open(options: DataDirectoryOptions): Promise<DataDirectory> {
    const disk = options.disk ?? nodeDisk;
    const files = new Files(disk);
    await DataDirectory.prepare(options.path, disk);
    const processes = options.processes ?? machineProcesses;
    const lock = await DirectoryLock.take(files, options.path, processes);
    try {
      return new DataDirectory(options.path, disk, files, lock, await claim(files, options));
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /**
   * Creates a directory if it does not exist, and checks that it is empty or holds a node's data.
   * @throws StorageError as {@link open}.
   */
  static async prepare(path: string, disk: Disk = nodeDisk): Promise<void> {
    const files = new Files(disk);
    await makeDirectories(files, path);
    await refuseForeign(files, path);
  }

  /**
   * Opens an existing directory, whichever node owns it: for tools that work on the data of a stopped node.
   *
   * @throws StorageError as {@link open}, and `noNode` if the directory has no data or does not exist.
   */
  static async openExisting(options: Omit<DataDirectoryOptions, keyof Owner>): Promise<DataDirectory> {
    const { path } = options;
    const files = new Files(options.disk ?? nodeDisk);
    const identity = await readIdentity(files, path);
    if (identity === undefined) {
      if ((await namesIn(files, path)).includes(WAL_NAME)) throw corrupt(path, "it is missing");
      const below = await nodesIn(files, path);
      const nodes = below.length > 0 ? below : await nodesIn(files, dirname(path));
      throw new StorageError({ code: "noNode", path, nodes });
    }
    const { clusterToken, nodeId } = identity;
    return DataDirectory.open({ ...options, clusterToken, nodeId });
  }

  /**
   * Reads the identity file of a data directory, even while a node is using the directory. Returns undefined if there
   * is no such file.
   * @throws StorageError `corruptIdentity`
   */
  static identityOf(path: string): Promise<Identity | undefined> {
    return readIdentity(new Files(nodeDisk), path);
  }

  /** The id of the process that uses the directory; undefined if there is none. */
  static async userOf(path: string): Promise<number | undefined> {
    return (await lockHolder(new Files(nodeDisk), path, machineProcesses))?.pid;
  }

  private constructor(path: string, disk: Disk, files: Files, lock: DirectoryLock, { identity, repaired }: Claim) {
    this.path = path;
    this.repaired = repaired;
    this.disk = disk;
    this.files = files;
    this.lock = lock;
    this.current = identity;
  }

  /** The identity of the directory, with the node that owns it. */
  get identity(): Identity {
    return this.current;
  }

  /**
   * Opens the node's log. A missing log is an error if there was one before, since a node that has
   * lost its votes could vote twice.
   *
   * @throws StorageError as `Wal.open`.
   */
  async openWal(options: Omit<WalOptions, "directory" | "disk" | "mustExist">, visitor: Visitor): Promise<Wal> {
    const directory = join(this.path, WAL_NAME);
    const { disk } = this;
    const mustExist = this.current.hasLog;
    this.wal = await Wal.open({ ...options, directory, disk, mustExist }, visitor);
    this.current = { ...this.current, hasLog: true };
    if (!mustExist) await writeIdentity(this.files, this.path, this.current);
    return this.wal;
  }

  /** Closes the log, if one is open, and releases the lock. */
  async close(): Promise<void> {
    await this.wal?.close();
    await this.lock.release();
  }
}

async function makeDirectories(files: Files, path: string): Promise<void> {
  try {
    if (await files.makeDirectory(path)) await files.syncDirectory(dirname(path));
  } catch (error) {
    const missingParent = isError(error) && errnoOf(error.cause) === "ENOENT";
    if (!missingParent || dirname(path) === path) throw error;
    await makeDirectories(files, dirname(path));
    await makeDirectories(files, path);
  }
}

/** The names in a directory; none if it cannot be read. */
async function namesIn(files: Files, path: string): Promise<readonly string[]> {
  return files.list(path).catch(() => []);
}

/** Returns the subdirectories of `path` that hold a node's data. */
async function nodesIn(files: Files, path: string): Promise<readonly string[]> {
  const directories = (await namesIn(files, path)).map((name) => join(path, name));
  const contents = await Promise.all(directories.map((each) => namesIn(files, each)));
  return directories.filter((_, at) => contents[at]!.includes(IDENTITY_NAME)).toSorted();
}

async function refuseForeign(files: Files, path: string): Promise<void> {
  const names = await files.list(path);
  if (names.includes(FORMAT_NAME)) return;
  const found = names.find((name) => !OURS.has(name) && !isLockName(name));
  if (found !== undefined) {
    const nodes = await nodesIn(files, path);
    if (nodes.length > 0) throw new StorageError({ code: "nodesBelow", path, nodes });
    throw new StorageError({ code: "notADataDirectory", path, found });
  }
  if (names.includes(IDENTITY_NAME) || names.includes(WAL_NAME)) {
    const format = join(path, FORMAT_NAME);
    throw new StorageError({ code: "corruptIdentity", path: format, reason: "it is missing" });
  }
}

/**
 * Checks that the directory belongs to this node and has this release's format, and repairs its small files. A new
 * directory gets a new identity.
 */
async function claim(files: Files, { path, clusterToken, nodeId }: DataDirectoryOptions): Promise<Claim> {
  const formatFile = join(path, FORMAT_NAME);
  const format = await readCopy(files, formatFile);
  const formatText = format && Buffer.from(format).toString();
  const copies = await identityCopies(files, path);
  const found = copies.find(({ identity }) => identity !== undefined)?.identity;
  // One wrong digit makes FORMAT name another version. So the identity decides, because it has a checksum.
  const version = found?.formatVersion ?? Number(/^quorate data (\d{1,9})\n$/.exec(formatText ?? "")?.[1] ?? FORMAT);
  if (version !== FORMAT) {
    throw new StorageError({ code: "unsupportedFormat", path: formatFile, found: version, supported: FORMAT });
  }
  if (found === undefined && copies.length > 0) throw corrupt(path, BOTH_DAMAGED);
  if (found === undefined && (await files.list(path)).includes(WAL_NAME)) throw corrupt(path, "it is missing");
  if (found !== undefined && (found.clusterToken !== clusterToken || found.nodeId !== nodeId)) {
    throw new StorageError({ code: "identityMismatch", path, expected: { clusterToken, nodeId }, found });
  }
  const repaired = copies.flatMap(({ file, identity }) => (identity === undefined ? [file] : []));
  if (formatText !== FORMAT_TEXT) {
    await files.replaceSmall(path, formatFile, Buffer.from(FORMAT_TEXT));
    if (formatText !== undefined) repaired.push(formatFile);
  }
  const created = new Date().toISOString();
  const identity = found ?? {
    formatVersion: FORMAT,
    directoryId: randomUUID(),
    clusterToken,
    nodeId,
    created,
    hasLog: false,
  };
  const equal = copies.filter((copy) => isDeepStrictEqual(copy.identity, identity));
  if (equal.length < 2) await writeIdentity(files, path, identity);
  return { identity, repaired };
}

async function readIdentity(files: Files, path: string): Promise<Identity | undefined> {
  const copies = await identityCopies(files, path);
  const intact = copies.find(({ identity }) => identity !== undefined);
  if (intact === undefined && copies.length > 0) throw corrupt(path, BOTH_DAMAGED);
  return intact?.identity;
}

/** Reads the copies of the identity that exist. A damaged one has no `identity`. */
async function identityCopies(
  files: Files,
  path: string,
): Promise<readonly { readonly file: string; readonly identity: Identity | undefined }[]> {
  const copies = [];
  for (const file of copiesOf(join(path, IDENTITY_NAME))) {
    const content = await readCopy(files, file);
    if (content !== undefined) copies.push({ file, identity: decodeSmallFile(content, parseIdentity) });
  }
  return copies;
}

/**
 * Reads a small file, or resolves to undefined if it does not exist. One that the device cannot read counts as empty.
 */
function readCopy(files: Files, file: string): Promise<Uint8Array | undefined> {
  return files.readSmall(file, SMALL_BYTES).catch((error: unknown) => {
    if (isUnreadable(error)) return new Uint8Array(0);
    throw error;
  });
}

function corrupt(directory: string, reason: string): StorageError {
  return new StorageError({ code: "corruptIdentity", path: join(directory, IDENTITY_NAME), reason });
}

async function writeIdentity(files: Files, directory: string, identity: Identity): Promise<void> {
  const { formatVersion, directoryId, clusterToken: seed, ...others } = identity;
  for (const file of copiesOf(join(directory, IDENTITY_NAME)).toReversed()) {
    await files.replaceSmall(directory, file, encodeSmallFile({ formatVersion, directoryId, seed, ...others }));
  }
}

function parseIdentity(fields: Readonly<Record<string, unknown>>): Identity | undefined {
  const { formatVersion, directoryId, seed: clusterToken, nodeId, created, hasLog } = fields;
  if (typeof formatVersion !== "number" || typeof clusterToken !== "string") return undefined;
  if (typeof nodeId !== "string" || typeof created !== "string") return undefined;
  if (typeof hasLog !== "boolean" || typeof directoryId !== "string") return undefined;
  return { formatVersion, directoryId, clusterToken, nodeId, created, hasLog };
}
