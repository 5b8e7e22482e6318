/**
 * A disk in memory with the failures of real disks, for tests. After a power failure, each sector
 * that was written but not synced has its old or new content, or a mixture; directory entries that
 * were not synced may be lost. After a failed sync the data stays readable but is lost at the next
 * power failure, even if a later sync succeeds (fsyncgate). Every operation takes one turn of the
 * event loop, and a test can make any of them fail or crash the disk.
 *
 * It makes the same assumptions as the log: a sector that is overwritten does not
 * damage its neighbours, and a synced sector keeps its content.
 */

import { basename, dirname } from "node:path";

import { type Disk, type DiskFile, type Done, type Callback, type OpenMode } from "./disk.ts";

const SECTOR_BYTES = 512;

/** Describes an operation that is about to run, for the `fault` hook. */
export interface DiskOperation {
  readonly type:
    | "open"
    | "read"
    | "write"
    | "writeDurably"
    | "sync"
    | "size"
    | "close"
    | "rename"
    | "unlink"
    | "makeDirectory"
    | "list"
    | "syncDirectory";
  readonly path: string;
  /** Number of the operation, from 0. */
  readonly index: number;
}

/** What the `fault` hook decides: `undefined` for success, a system error code, or a crash during the operation. */
export type DiskFault = undefined | "crash" | `E${string}`;

interface Inode {
  /** The content that the running system reads. */
  bytes: Uint8Array;
  size: number;
  /** The content on the physical medium, which survives a power cut. */
  durable: Uint8Array;
  durableSize: number;
  /** Sectors written since the last sync. */
  readonly dirty: Set<number>;
}

interface Entries {
  readonly current: Map<string, Inode>;
  readonly durable: Map<string, Inode>;
}

/**
 * An in-memory disk with injectable faults. After a crash it never calls back, and `restart` returns a new disk with
 * the surviving data.
 */
export class SimulatedDisk implements Disk {
  /** Called before every operation. */
  fault: (operation: DiskOperation) => DiskFault = () => undefined;
  /** Called once when the disk crashes. */
  onCrash: () => void = () => undefined;
  /** Number of operations so far. */
  operations = 0;
  /** Whether the disk has crashed, together with the process. */
  crashed = false;
  private readonly directories: Map<string, Entries> = new Map<string, Entries>();
  /** Returns a random number in [0, 1). */
  readonly random: () => number;

  /** @param random - Random numbers in [0, 1), which decide what survives. */
  constructor(random: () => number = Math.random) {
    this.random = random;
    this.directories.set("/", { current: new Map(), durable: new Map() });
  }

  /**
   * The disk for the next process.
   *
   * @param powerCut - Whether the machine lost power. Otherwise only the process has crashed.
   */
  restart(powerCut: boolean): SimulatedDisk {
    const next = new SimulatedDisk(this.random);
    const nodes = new Map<Inode, Inode>();
    for (const [path, entries] of this.directories) {
      const current = new Map<string, Inode>();
      const durable = new Map<string, Inode>();
      for (const name of new Set([...entries.current.keys(), ...entries.durable.keys()])) {
        const [now, before] = [entries.current.get(name), entries.durable.get(name)];
        const node = powerCut && now !== before && this.random() < 0.5 ? before : now;
        const survivor = node === undefined ? undefined : this.survivor(node, powerCut, nodes);
        if (survivor !== undefined) current.set(name, survivor);
        if (powerCut && survivor !== undefined) durable.set(name, survivor);
        if (!powerCut && before !== undefined) {
          durable.set(name, this.survivor(before, false, nodes));
        }
      }
      next.directories.set(path, { current, durable });
    }
    return next;
  }

  /** The content of a file, which can be changed in place; undefined if the file does not exist. */
  peek(path: string): Uint8Array | undefined {
    const node = this.entries(path)?.current.get(basename(path));
    return node?.bytes.subarray(0, node.size);
  }

  /** Replaces a file instantly and durably, bypassing the fault hook, as if done while the process was down. */
  overwrite(path: string, content: Uint8Array): void {
    const entries = this.entries(path);
    const node = emptyInode();
    node.bytes = content.slice();
    node.durable = content.slice();
    node.size = content.length;
    node.durableSize = content.length;
    entries?.current.set(basename(path), node);
    entries?.durable.set(basename(path), node);
  }

  /** Removes a file instantly and durably, bypassing the fault hook, as if done while the process was down. */
  remove(path: string): void {
    this.entries(path)?.current.delete(basename(path));
    this.entries(path)?.durable.delete(basename(path));
  }

  names(path: string): string[] {
    return [...(this.directories.get(withSlashes(path))?.current.keys() ?? [])].toSorted();
  }

  open(path: string, mode: OpenMode, done: Callback<DiskFile>): void {
    const finish = answer(done);
    this.run("open", path, finish.fail, () => {
      const entries = this.entries(path);
      const name = basename(path);
      let node = entries?.current.get(name);
      if (entries === undefined) return finish.fail(systemError("ENOENT", path));
      if (mode === "create") {
        if (node !== undefined) return finish.fail(systemError("EEXIST", path));
        node = emptyInode();
        entries.current.set(name, node);
      }
      if (node === undefined) return finish.fail(systemError("ENOENT", path));
      finish.give(new SimulatedFile(this, path, node));
    });
  }

  rename(from: string, to: string, done: Done): void {
    this.run("rename", from, done, () => {
      const [source, target] = [this.entries(from), this.entries(to)];
      const node = source?.current.get(basename(from));
      if (source === undefined || target === undefined || node === undefined) {
        return done(systemError("ENOENT", from));
      }
      source.current.delete(basename(from));
      target.current.set(basename(to), node);
      done(null);
    });
  }

  unlink(path: string, done: Done): void {
    this.run("unlink", path, done, () => {
      const found = this.entries(path)?.current.delete(basename(path)) ?? false;
      done(found ? null : systemError("ENOENT", path));
    });
  }

  /** Directories survive without a sync, since only their content matters here. */
  makeDirectory(path: string, done: Done): void {
    this.run("makeDirectory", path, done, () => {
      if (this.directories.has(withSlashes(path))) return done(systemError("EEXIST", path));
      if (!this.directories.has(withSlashes(dirname(path)))) return done(systemError("ENOENT", path));
      this.directories.set(withSlashes(path), { current: new Map(), durable: new Map() });
      done(null);
    });
  }

  list(path: string, done: Callback<readonly string[]>): void {
    const finish = answer(done);
    this.run("list", path, finish.fail, () => {
      if (!this.directories.has(withSlashes(path))) return finish.fail(systemError("ENOENT", path));
      const inner = [...this.directories.keys()].filter((each) => each !== "/");
      const folders = inner.filter((each) => dirname(each) === withSlashes(path)).map((each) => basename(each));
      finish.give([...this.names(path), ...folders]);
    });
  }

  syncDirectory(path: string, done: Done): void {
    this.run("syncDirectory", path, done, () => {
      const entries = this.directories.get(withSlashes(path));
      if (entries === undefined) return done(systemError("ENOENT", path));
      entries.durable.clear();
      for (const [name, node] of entries.current) entries.durable.set(name, node);
      done(null);
    });
  }

  /**
   * Runs an operation in a later turn, unless the disk has crashed.
   *
   * @param torn - The effect of a crash during the operation.
   */
  run(
    type: DiskOperation["type"],
    path: string,
    done: Done,
    effect: () => void,
    torn: () => void = () => undefined,
  ): void {
    setImmediate(() => {
      if (this.crashed) return;
      const fault = this.fault({ type, path: withSlashes(path), index: this.operations++ });
      if (fault === undefined) return effect();
      if (fault !== "crash") {
        if (type === "sync" || type === "writeDurably") torn();
        return done(systemError(fault, path));
      }
      if (type !== "sync") torn();
      // An operation during a crash may or may not take effect.
      if (type === "rename" || type === "unlink" || type === "syncDirectory") {
        if (this.random() < 0.5) this.silently(effect);
      }
      this.crashed = true;
      this.onCrash();
    });
  }

  private silently(effect: () => void): void {
    this.crashed = true;
    effect();
  }

  private entries(path: string): Entries | undefined {
    return this.directories.get(withSlashes(dirname(path)));
  }

  private survivor(node: Inode, powerCut: boolean, known: Map<Inode, Inode>): Inode {
    return known.getOrInsertComputed(node, () => (powerCut ? this.cutPower(node) : copyOf(node)));
  }

  private cutPower(node: Inode): Inode {
    const survivor = emptyInode();
    const grown = node.size !== node.durableSize && this.random() < 0.5;
    survivor.size = grown ? node.size : node.durableSize;
    survivor.bytes = new Uint8Array(survivor.size);
    survivor.bytes.set(node.durable.subarray(0, Math.min(survivor.size, node.durableSize)));
    for (const sector of node.dirty) {
      const chance = this.random();
      if (chance < 0.4) continue;
      const start = sector * SECTOR_BYTES;
      const whole = chance < 0.8 ? SECTOR_BYTES : Math.floor(this.random() * SECTOR_BYTES);
      const end = Math.min(start + whole, survivor.size);
      if (end > start) survivor.bytes.set(node.bytes.subarray(start, end), start);
    }
    survivor.durable = survivor.bytes.slice();
    survivor.durableSize = survivor.size;
    return survivor;
  }
}

/** An open file of the simulated disk. */
class SimulatedFile implements DiskFile {
  private readonly disk: SimulatedDisk;
  private readonly path: string;
  private readonly node: Inode;

  constructor(disk: SimulatedDisk, path: string, node: Inode) {
    this.disk = disk;
    this.path = path;
    this.node = node;
  }

  read(into: Uint8Array, length: number, position: number, done: Callback<number>): void {
    const finish = answer(done);
    this.disk.run("read", this.path, finish.fail, () => {
      const { node } = this;
      const part = node.bytes.subarray(position, Math.min(position + length, node.size));
      into.set(part);
      finish.give(part.length);
    });
  }

  write(from: Uint8Array, length: number, position: number, done: Done): void {
    const apply = (): void => this.apply(from, length, position);
    const effect = (): void => {
      apply();
      done(null);
    };
    this.disk.run("write", this.path, done, effect, apply);
  }

  writeDurably(from: Uint8Array, length: number, position: number, done: Done): void {
    const torn = (): void => {
      const part = this.disk.random() < 0.3 ? Math.ceil(this.disk.random() * length) : length;
      this.apply(from, part, position);
      // After a failed sync, the data is readable and counts as clean, but is not on the medium.
      if (this.disk.random() < 0.5) this.node.dirty.clear();
    };
    const effect = (): void => {
      this.apply(from, length, position);
      const last = Math.floor((position + length - 1) / SECTOR_BYTES);
      for (let sector = Math.floor(position / SECTOR_BYTES); sector <= last; sector++) {
        this.settle(sector);
      }
      this.node.durableSize = Math.max(this.node.durableSize, position + length);
      done(null);
    };
    this.disk.run("writeDurably", this.path, done, effect, torn);
  }

  sync(done: Done): void {
    const effect = (): void => {
      for (const sector of this.node.dirty) this.settle(sector);
      this.node.durableSize = this.node.size;
      done(null);
    };
    this.disk.run("sync", this.path, done, effect, () => this.node.dirty.clear());
  }

  size(done: Callback<number>): void {
    const finish = answer(done);
    this.disk.run("size", this.path, finish.fail, () => finish.give(this.node.size));
  }

  close(done: Done): void {
    this.disk.run("close", this.path, done, () => done(null));
  }

  private apply(from: Uint8Array, length: number, position: number): void {
    if (length === 0) return;
    const { node } = this;
    const end = position + length;
    node.bytes = grown(node.bytes, end);
    node.bytes.set(from.subarray(0, length), position);
    node.size = Math.max(node.size, end);
    const last = Math.floor((end - 1) / SECTOR_BYTES);
    for (let sector = Math.floor(position / SECTOR_BYTES); sector <= last; sector++) {
      node.dirty.add(sector);
    }
  }

  /** Writes a sector to the medium. */
  private settle(sector: number): void {
    const { node } = this;
    const start = sector * SECTOR_BYTES;
    const end = Math.min(start + SECTOR_BYTES, node.size);
    node.durable = grown(node.durable, end);
    node.durable.set(node.bytes.subarray(start, end), start);
    node.dirty.delete(sector);
  }
}

function emptyInode(): Inode {
  const nothing = new Uint8Array(0);
  return { bytes: nothing, size: 0, durable: nothing, durableSize: 0, dirty: new Set() };
}

function copyOf(node: Inode): Inode {
  return {
    bytes: node.bytes.slice(),
    size: node.size,
    durable: node.durable.slice(),
    durableSize: node.durableSize,
    dirty: new Set(node.dirty),
  };
}

function grown(bytes: Uint8Array, size: number): Uint8Array {
  if (bytes.length >= size) return bytes;
  const larger = new Uint8Array(Math.max(size, bytes.length * 2, 1024));
  larger.set(bytes);
  return larger;
}

function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: simulated, ${path}`), { code });
}

function answer<T>(done: Callback<T>): { fail: Done; give: (value: T) => void } {
  return { fail: (error) => done(error, undefined), give: (value) => done(null, value) };
}

/** Spells a path the same way on every system. On Windows, `path.join` turns the tests' slashes into backslashes. */
function withSlashes(path: string): string {
  return path.replaceAll("\\", "/");
}
