/** Damages a node's data directory and repairs it, and mounts small disks. */

import { spawn, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

/** Hashes of all files below a directory, by path, without lock files. */
export function fingerprint(directory: string): ReadonlyMap<string, string> {
  const files = fs
    .readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !/^lock\.|\.mdb-lock$/.test(entry.name))
    .map((entry) => path.join(entry.parentPath, entry.name))
    .toSorted();
  return new Map(files.map((file) => [file, createHash("sha256").update(fs.readFileSync(file)).digest("hex")]));
}

/** Files of the log with this prefix, oldest first. */
export function walFiles(dataDir: string, prefix: "segment" | "checkpoint"): readonly string[] {
  const wal = path.join(dataDir, "wal");
  return fs
    .readdirSync(wal)
    .filter((name) => name.startsWith(`${prefix}-`) && !name.endsWith(".tmp"))
    .toSorted()
    .map((name) => path.join(wal, name));
}

/** Flips one bit in the middle of a file's written part. Returns a function that restores it. */
export function flipBit(file: string): () => void {
  const size = writtenBytes(file);
  const at = Math.floor(size / 2);
  const flip = (): void => {
    const descriptor = fs.openSync(file, "r+");
    const byte = Buffer.alloc(1);
    fs.readSync(descriptor, byte, 0, 1, at);
    byte[0]! ^= 0x10;
    fs.writeSync(descriptor, byte, 0, 1, at);
    fs.closeSync(descriptor);
  };
  flip();
  return flip;
}

/**
 * Damages a node's latest checkpoint and its spare, so that its votes are lost. Returns a function that undoes this.
 */
export function loseVotes(dataDir: string): () => void {
  const checkpoint = walFiles(dataDir, "checkpoint").at(-1)!;
  const flips = [checkpoint, checkpoint.replace(/checkpoint(-[\d-]+)\.ckpt$/, "spare$1.bin")].map(flipBit);
  return () => flips.forEach((flip) => flip());
}

/** Finds the large value that contains `marker` in a stopped node's files, and flips one bit in every occurrence. */
export function flipValue(dataDir: string, marker: string): void {
  const directory = path.join(dataDir, "values");
  let flips = 0;
  for (const name of fs.readdirSync(directory).filter((each) => each.endsWith(".mdb"))) {
    const bytes = fs.readFileSync(path.join(directory, name));
    for (let at = bytes.indexOf(marker); at >= 0; at = bytes.indexOf(marker, at + 1), flips++) {
      bytes[at]! ^= 0x10;
    }
    fs.writeFileSync(path.join(directory, name), bytes);
  }
  if (flips === 0) throw new Error(`no value in ${directory} contains ${marker}`);
}

/** Returns a file's length without its trailing zeros, because log segments are preallocated. */
function writtenBytes(file: string): number {
  const content = fs.readFileSync(file);
  let end = content.length;
  while (end > 0 && content[end - 1] === 0) end--;
  return end;
}

/** Moves a directory onto its own disk: `mount` mounts the disk at the same path, and the content is copied onto it. */
export function moveToDisk<Disk>(directory: string, mount: () => Disk | undefined): Disk | undefined {
  const aside = `${directory}.aside`;
  fs.renameSync(directory, aside);
  fs.mkdirSync(directory);
  const disk = mount();
  const filter = (file: string): boolean => !fs.statSync(file).isSocket();
  if (disk !== undefined) fs.cpSync(aside, directory, { recursive: true, filter });
  return disk;
}

/** Mounts a disk of this size. Undefined if the process has no permission. */
export function mountSmall(directory: string, bytes: number): SmallDisk | undefined {
  fs.mkdirSync(directory, { recursive: true });
  const mounted = mount("-t", "tmpfs", "-o", `size=${bytes}`, "none", directory);
  return mounted ? new SmallDisk(directory) : undefined;
}

/** A mounted disk with little space, for testing what happens when a disk fills up. */
export class SmallDisk {
  private readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
  }

  grow(bytes: number): void {
    if (!mount("-o", `remount,size=${bytes}`, this.directory)) throw new Error("cannot remount");
  }

  unmount(): void {
    spawnSync("umount", ["-l", this.directory]);
  }
}

/** Mounts a separate file system; undefined without the permission to do so. */
export function mountFreezable(
  image: string,
  directory: string,
  bytes: number = 400 * 2 ** 20,
): FreezableDisk | undefined {
  fs.writeFileSync(image, "");
  fs.truncateSync(image, bytes);
  const made = spawnSync("mkfs.ext4", ["-q", image], { stdio: "ignore" }).status === 0;
  return made && mount("-o", "loop", image, directory) ? new FreezableDisk(directory) : undefined;
}

/** A frozen disk thaws by itself after this time, because a process that is blocked writing to it cannot be killed. */
const MAX_FROZEN_S = 120;

/** A disk that can hang: writes do not complete. */
export class FreezableDisk {
  private readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
  }

  freeze(): void {
    const { status } = spawnSync("fsfreeze", ["-f", this.directory]);
    if (status !== 0) throw new Error("cannot freeze the disk");
    const later = `sleep ${MAX_FROZEN_S}; fsfreeze -u "$0"`;
    spawn("sh", ["-c", later, this.directory], { detached: true, stdio: "ignore" }).unref();
  }

  thaw(): void {
    spawnSync("fsfreeze", ["-u", this.directory]);
  }

  unmount(): void {
    spawnSync("umount", ["-l", this.directory]);
  }
}

function mount(...args: readonly string[]): boolean {
  return spawnSync("mount", args, { stdio: "ignore" }).status === 0;
}

/** The exit status for a temporary failure (EX_TEMPFAIL): the node may succeed if it is restarted. */
export const PASSING = 75;
