/**
 * The log file of `--enable-log-rotation`. When `etcd.log` is full, it is renamed to a backup such as
 * `etcd-2026-01-02T03-04-05.678.log`. These are the names that etcd uses, so log shippers keep their patterns, and the
 * backups that etcd has left count towards the limits.
 *
 * The libraries for rotation on npm write asynchronously, so they would lose the lines that explain an exit.
 */

import fs from "node:fs";
import path from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";

import type { LogRotation } from "@quorate/etcd/compat";
import { reasonOf } from "@quorate/server/settings";

const STAMP = /^-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3})/;

export class RotatingFile {
  /** Resolves when the backups have been compressed and deleted as far as the settings ask. */
  tidied: Promise<void> = Promise.resolve();
  private readonly file: path.ParsedPath;
  private readonly rotation: LogRotation;
  private descriptor: number;
  private bytes: number;

  /** @throws Error from the file system. */
  constructor(file: string, rotation: LogRotation) {
    this.file = path.parse(path.resolve(file));
    this.rotation = rotation;
    fs.mkdirSync(this.file.dir, { recursive: true });
    this.descriptor = fs.openSync(file, "a");
    this.bytes = fs.fstatSync(this.descriptor).size;
    this.pruneBackups();
  }

  /** Appends a line. An error goes to standard error, because a member must go on serving without its log. */
  write(line: string): void {
    try {
      const length = Buffer.byteLength(line);
      const isFull = this.bytes > 0 && this.bytes + length > this.rotation.maxBytes;
      // The count begins again before the rotation, so that a failed one is not repeated for each line.
      this.bytes = isFull ? length : this.bytes + length;
      if (isFull) this.rotate();
      fs.writeSync(this.descriptor, line);
    } catch (error) {
      this.report(error);
      process.stderr.write(line);
    }
  }

  private rotate(): void {
    const { dir, name, ext } = this.file;
    const offsetMs = this.rotation.hasLocalTime ? 60_000 * new Date().getTimezoneOffset() : 0;
    const stamp = new Date(Date.now() - offsetMs).toISOString().slice(0, -1).replaceAll(":", "-");
    const current = path.format(this.file);
    // An operator may have deleted the file.
    if (fs.existsSync(current)) fs.renameSync(current, path.join(dir, `${name}-${stamp}${ext}`));
    const former = this.descriptor;
    this.descriptor = fs.openSync(current, "a", fs.fstatSync(former).mode);
    fs.closeSync(former);
    this.pruneBackups();
  }

  private pruneBackups(): void {
    const { maxBackups, maxAgeMs, isCompressed } = this.rotation;
    const run = async (): Promise<void> => {
      for (const [index, { file, time }] of this.backups().entries()) {
        if (index >= maxBackups || Date.now() - time > maxAgeMs) {
          for (const each of [file, `${file}.gz`]) await fs.promises.rm(each, { force: true });
        } else if (isCompressed && fs.existsSync(file)) {
          const options = { flush: true, mode: fs.statSync(file).mode };
          await pipeline(fs.createReadStream(file), createGzip(), fs.createWriteStream(`${file}.gz`, options));
          await fs.promises.rm(file);
        }
      }
    };
    this.tidied = this.tidied.then(run).catch((error: unknown) => this.report(error));
  }

  /** Lists the backups, newest first, by their paths before compression. */
  private backups(): readonly { readonly file: string; readonly time: number }[] {
    const { dir, name, ext } = this.file;
    const names = new Set(fs.readdirSync(dir).map((each) => each.replace(/\.gz$/, "")));
    return [...names]
      .flatMap((each) => {
        const [stamp, ...parts] = STAMP.exec(each.slice(name.length)) ?? [];
        if (each !== `${name}${stamp}${ext}`) return [];
        return {
          file: path.join(dir, each),
          time: Date.parse(parts.join(":") + (this.rotation.hasLocalTime ? "" : "Z")),
        };
      })
      .toSorted((a, b) => b.time - a.time);
  }

  private report(error: unknown): void {
    process.stderr.write(`quorate: cannot write or rotate ${path.format(this.file)}: ${reasonOf(error)}\n`);
  }
}
