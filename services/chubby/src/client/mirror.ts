/**
 * Mirrors a directory from one cell to another, and keeps the mirror current (Burrows 2006, §2.12). The source cell's
 * events tell it what has changed. The mirror is only for reading: what other clients write there stays until that path
 * is next compared, and is then replaced or removed.
 */

import { pause } from "@quorate/calls";
import { parentOf, type Stat } from "@quorate/chubby-protocol";

import { Chubby, type ChubbyOptions } from "./chubby.ts";
import { ChubbyError, hasReason } from "./errors.ts";
import type { FileContents, OpenFile } from "./open-file.ts";

export interface MirrorOptions {
  readonly source: ChubbyOptions;
  readonly target: Chubby;
  /** The directory or file in the source. */
  readonly from: string;
  /** The path of the mirror in the target cell. Default: the same as `from`. */
  readonly to?: string;
  /** Called when a file could not be copied. The copy is retried, unless an ACL forbids it. */
  readonly onError?: (path: string, error: ChubbyError) => void;
}

const RETRY_MS = 1000;
/**
 * Makes a handle's `close` return without waiting for the cell's answer. `close` takes no signal, so waiting for it
 * during an outage would keep the mirror from stopping.
 */
const IN_BACKGROUND = { timeoutMs: 0 };

export class Mirror {
  private readonly options: MirrorOptions;
  private readonly source: Chubby;
  /** Source paths that may have changed and still have to be compared with the mirror. */
  private readonly changed = new Set<string>();
  /** The source directories that are held open in order to receive their events. */
  private readonly watched = new Map<string, OpenFile>();
  /** Whether the source has existed during this run. Until then its path may be a typo, so the target is left alone. */
  private hasSource = false;
  private wake = (): void => {};

  constructor(options: MirrorOptions) {
    this.options = options;
    // After any session event, compare everything again, because file events may have been lost.
    const onEvent = (): void => this.note(options.from);
    this.source = new Chubby({ ...options.source, onEvent });
  }

  /**
   * Keeps the mirror current until `signal` aborts, which also cancels any request in progress. It then ends its
   * session with the source cell, which takes about 3 s if that cell is down.
   */
  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => this.wake(), { once: true });
    this.note(this.options.from);
    while (!signal.aborted) {
      const event = new Promise<void>((resolve) => (this.wake = resolve));
      const [path] = this.changed;
      if (path === undefined) {
        await event;
        continue;
      }
      this.changed.delete(path);
      await this.update(path, signal);
    }
    await this.source.close();
  }

  private note(path: string): void {
    this.changed.add(path);
    this.wake();
  }

  private async update(path: string, signal: AbortSignal): Promise<void> {
    try {
      await this.copy(path, signal);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof ChubbyError)) throw error;
      this.options.onError?.(path, error);
      if (error.reason === "permission") return;
      this.changed.add(path);
      await pause(RETRY_MS, { signal });
    }
  }

  private async copy(path: string, signal: AbortSignal): Promise<void> {
    const { target } = this.options;
    const place = this.targetOf(path);
    // An event may still arrive from a directory that is no longer mirrored.
    if (path !== this.options.from && !this.watched.has(parentOf(path))) return;
    const file = await this.readSource(path, signal);
    const old = await target.read(place, { signal });
    if (file === "restricted") {
      await this.unwatch(path);
      await this.remove(place, signal);
      throw new ChubbyError("permission", "it is not mirrored, because it has a read ACL, which its copy would lack");
    }
    this.hasSource ||= file !== undefined;
    // The client can only subscribe to a directory. So if the mirrored path is a file or does not exist, poll it
    // instead. That is cheap, because the client's cache answers until the path changes.
    if (path === this.options.from && file?.stat.isDirectory !== true) {
      setTimeout(() => this.note(path), RETRY_MS).unref();
      if (file === undefined ? !this.hasSource : isSame(file.stat, old?.stat)) return;
    }
    if (file === undefined || (old && old.stat.isDirectory !== file.stat.isDirectory)) {
      await this.remove(place, signal);
    }
    if (file === undefined) return;
    if (!file.stat.isDirectory) return this.write(place, file, signal);
    // Subscribe to the directory before listing it, so that no change is missed.
    await this.watch(path, signal);
    const directory = await target.open(place, { create: "may", isDirectory: true, signal });
    await directory.close(IN_BACKGROUND);
    const children = await this.source.list(path, { signal });
    const copies = new Map((await target.list(place, { signal })).map((each) => [each.path, each]));
    for (const child of children) {
      const copy = copies.get(this.targetOf(child.path));
      copies.delete(this.targetOf(child.path));
      if (!isSame(child, copy)) await this.update(child.path, signal);
    }
    for (const rest of copies.keys()) await this.remove(rest, signal);
  }

  /** Reads a source file, unless it has a read ACL. */
  private async readSource(path: string, signal: AbortSignal): Promise<FileContents | "restricted" | undefined> {
    try {
      const file = await this.source.read(path, { signal });
      return file === undefined || file.stat.acl.read === "" ? file : "restricted";
    } catch (error) {
      if (!hasReason(error, "permission")) throw error;
      // No ACL forbids this call. If it fails too, the cell refuses the mirror's token, and the copy must stay.
      await this.source.lockStatus("/", { signal });
      return "restricted";
    }
  }

  private async write(place: string, { contents }: FileContents, signal: AbortSignal): Promise<void> {
    const file = await this.options.target.open(place, { create: "may", contents, signal });
    if (!file.isCreated) await file.write(contents, { signal });
    await file.close(IN_BACKGROUND);
  }

  private async remove(place: string, signal: AbortSignal): Promise<void> {
    const { target } = this.options;
    const old = await target.read(place, { signal });
    if (old === undefined) return;
    if (old.stat.isDirectory) {
      for (const { path } of await target.list(place, { signal })) await this.remove(path, signal);
    }
    const file = await target.open(place, { signal });
    try {
      await file.delete({ signal });
    } finally {
      await file.close(IN_BACKGROUND);
    }
  }

  private async watch(path: string, signal: AbortSignal): Promise<void> {
    if (this.watched.get(path)?.isOpen === true) return;
    const onEvent = (event: string, changed: string): void => {
      if (event === "handleInvalid") this.watched.delete(path);
      this.note(changed);
    };
    const options = { rights: ["read"], interests: ["children", "contents"], onEvent, signal } as const;
    this.watched.set(path, await this.source.open(path, options));
  }

  /** Stops watching a directory and those below it. */
  private async unwatch(path: string): Promise<void> {
    for (const [each, directory] of this.watched) {
      if (each !== path && !each.startsWith(path === "/" ? path : `${path}/`)) continue;
      this.watched.delete(each);
      await directory.close(IN_BACKGROUND);
    }
  }

  private targetOf(path: string): string {
    const { from, to = from } = this.options;
    return path === from ? to : `${to}/${path.slice(from.length)}`.replaceAll(/\/{2,}/g, "/");
  }
}

/**
 * Whether a file's mirror is up to date. A directory never counts as up to date, because events about its children may
 * have been missed.
 */
function isSame(file: Stat, copy: Stat | undefined): boolean {
  if (file.isDirectory || file.acl.read !== "") return false;
  return copy?.isDirectory === false && copy.checksum === file.checksum && copy.length === file.length;
}
