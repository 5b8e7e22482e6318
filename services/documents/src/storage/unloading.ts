/**
 * Unloads documents that nobody has used for `--documents-unload-ms`, once the application has all of their changes.
 *
 * The leader decides, and every node regularly tells the others which documents its clients have open. If such a
 * message is lost, an open document may be unloaded. That loses nothing: its clients reconnect, and it is loaded again.
 */

import type { Clock } from "@quorate/service";

import type { DocumentLog } from "../log/log.ts";
import type { Rooms, RoomsOptions } from "../rooms/rooms.ts";
import type { DocumentStore } from "../state/document-store.ts";

export interface UnloadingOptions extends Pick<RoomsOptions, "tell"> {
  readonly documents: DocumentStore;
  readonly clock: Clock;
  /** Time without use after which a document is unloaded. Default: 0, which means never. */
  readonly unloadMs?: number;
}

/** Open documents are reported this many times within `unloadMs`, so that one lost report does no harm. */
const REPORTS = 4;
const MIN_SWEEP_MS = 25;
const MAX_SWEEP_MS = 5000;
/** Maximum number of names in one report. */
const NAMES = 1000;

export class Unloading {
  /** Stops the timer. */
  readonly close: () => void;
  private readonly options: UnloadingOptions;
  private readonly log: DocumentLog;
  private readonly rooms: Rooms;
  /** When each loaded document was last known to be in use. Only the leader keeps track. */
  private usedMs = new Map<string, number>();
  private isLeading = false;
  private isUnloading = false;

  constructor(options: UnloadingOptions, log: DocumentLog, rooms: Rooms) {
    const { clock, unloadMs = 0 } = options;
    this.options = options;
    this.log = log;
    this.rooms = rooms;
    const sweepMs = Math.min(MAX_SWEEP_MS, Math.max(MIN_SWEEP_MS, Math.ceil(unloadMs / REPORTS)));
    this.close = unloadMs > 0 ? clock.every(sweepMs, () => this.sweep()) : () => {};
  }

  /** Call this method when the node's role changes. */
  lead(isLeader: boolean): void {
    this.isLeading = isLeader;
    this.usedMs.clear();
  }

  /** Notes that a document is in use, on this node or another one. */
  onUse(name: string): void {
    if (this.usedMs.has(name)) this.usedMs.set(name, this.options.clock.now());
  }

  private sweep(): void {
    const { documents, clock, tell } = this.options;
    const open = this.rooms.names();
    for (let at = 0; at < open.length; at += NAMES) tell({ type: "open", documents: open.slice(at, at + NAMES) });
    if (!this.isLeading) return;
    const [nowMs, before] = [clock.now(), this.usedMs];
    this.usedMs = new Map();
    for (const { name } of documents.documents.values()) {
      if (!documents.mayUnload(name)) continue;
      this.usedMs.set(name, this.rooms.isOpen(name) ? nowMs : (before.get(name) ?? nowMs));
    }
    if (!this.isUnloading) this.unloadNext([...this.usedMs.keys()]);
  }

  /** Unloads one document at a time, so that edits never wait behind many of them. */
  private unloadNext(names: string[]): void {
    const { clock, unloadMs = 0 } = this.options;
    // Wait for at least two reports, even if `unloadMs` is tiny.
    const beforeMs = clock.now() - Math.max(unloadMs, 2 * MIN_SWEEP_MS);
    const isIdle = (name: string): boolean => (this.usedMs.get(name) ?? Infinity) <= beforeMs;
    let name = names.pop();
    while (name !== undefined && !isIdle(name)) name = names.pop();
    this.isUnloading = name !== undefined;
    if (name === undefined) return;
    this.log.execute({ type: "unload", name }, ({ type }) => this.unloadNext(type === "done" ? names : []));
  }
}
