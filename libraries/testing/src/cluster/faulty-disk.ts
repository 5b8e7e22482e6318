/**
 * Wraps the local disk so that tests can make it hang or run out of space. It skips syncs, because a test's nodes need
 * not survive a crash of the machine.
 */

import { type Disk, type DiskFile, type Done, type Callback, type OpenMode, unsyncedDisk } from "@quorate/storage";

/** The fault to inject. On a `stalled` disk operations neither succeed nor fail, and on a `full` one writes fail. */
export type DiskState = "well" | "stalled" | "full";

export class FaultyDisk implements Disk {
  private current: DiskState = "well";
  /** Operations that wait for the end of a stall. */
  private waiting: (() => void)[] = [];

  set state(state: DiskState) {
    this.current = state;
    if (state === "stalled") return;
    for (const operation of this.waiting.splice(0)) operation();
  }

  open(path: string, mode: OpenMode, done: Callback<DiskFile>): void {
    const opened: Callback<DiskFile> = (error, file) => {
      done(error, file && new FaultyFile(this, file));
    };
    this.run(() => unsyncedDisk.open(path, mode, opened));
  }

  rename(from: string, to: string, done: Done): void {
    this.run(() => unsyncedDisk.rename(from, to, done));
  }

  unlink(path: string, done: Done): void {
    this.run(() => unsyncedDisk.unlink(path, done));
  }

  makeDirectory(path: string, done: Done): void {
    this.change(done, () => unsyncedDisk.makeDirectory(path, done));
  }

  list(path: string, done: Callback<readonly string[]>): void {
    this.run(() => unsyncedDisk.list(path, done));
  }

  syncDirectory(path: string, done: Done): void {
    this.run(() => unsyncedDisk.syncDirectory(path, done));
  }

  /** Runs an operation, or queues it while the disk is stalled. */
  run(operation: () => void): void {
    if (this.current === "stalled") this.waiting.push(operation);
    else operation();
  }

  /** Like {@link run}, for an operation that needs space. It fails with ENOSPC if the disk is full. */
  change(done: Done, operation: () => void): void {
    this.run(() => {
      if (this.current !== "full") return operation();
      const error = new Error("ENOSPC: no space left on device");
      setImmediate(done, Object.assign(error, { code: "ENOSPC" }));
    });
  }
}

class FaultyFile implements DiskFile {
  private readonly disk: FaultyDisk;
  private readonly file: DiskFile;

  constructor(disk: FaultyDisk, file: DiskFile) {
    this.disk = disk;
    this.file = file;
  }

  read(into: Uint8Array, length: number, position: number, done: Callback<number>): void {
    this.disk.run(() => this.file.read(into, length, position, done));
  }

  write(from: Uint8Array, length: number, position: number, done: Done): void {
    this.disk.change(done, () => this.file.write(from, length, position, done));
  }

  writeDurably(from: Uint8Array, length: number, position: number, done: Done): void {
    this.disk.change(done, () => this.file.writeDurably(from, length, position, done));
  }

  sync(done: Done): void {
    this.disk.run(() => this.file.sync(done));
  }

  size(done: Callback<number>): void {
    this.disk.run(() => this.file.size(done));
  }

  close(done: Done): void {
    this.disk.run(() => this.file.close(done));
  }
}
