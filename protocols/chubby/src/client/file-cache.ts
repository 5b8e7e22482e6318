/**
 * A client's cache of the files that it has read, including those that turned out not to exist. Before a file changes,
 * the master tells the client to drop it.
 *
 * That invalidation may overtake the answer to a read. So an answer is cached only if its file was not invalidated
 * while the request was in flight.
 */

import type { Answer } from "../master/calls.ts";

export type CachedFile = Extract<Answer, { readonly type: "file" }>;

/** The least recently used files are dropped beyond this number. */
const MAX_FILES = 10_000;

export class FileCache {
  readonly files: Map<string, CachedFile> = new Map();
  /**
   * The path of each read in flight, by request number. An invalidation removes the entry, so that the answer is not
   * cached.
   */
  private readonly requests: Map<number, string> = new Map();
  private lastRequest = 0;

  get(path: string): CachedFile | undefined {
    const file = this.files.get(path);
    if (file === undefined) return undefined;
    // Move the file to the end of the map, which is ordered from least to most recently used.
    this.files.delete(path);
    this.files.set(path, file);
    return file;
  }

  /** Registers a read that is about to be sent. Returns the request number to pass to {@link keep}. */
  request(path: string): number {
    this.requests.set(++this.lastRequest, path);
    return this.lastRequest;
  }

  /**
   * Caches the answer to a read, if the master allows it and the file was not invalidated meanwhile. Pass undefined if
   * the read failed.
   */
  keep(request: number, file: CachedFile | undefined): void {
    const path = this.requests.get(request);
    this.requests.delete(request);
    if (path === undefined || file?.isCacheable !== true) return;
    this.files.set(path, file);
    if (this.files.size <= MAX_FILES) return;
    const [oldest = ""] = this.files.keys();
    this.files.delete(oldest);
  }

  drop(path: string): void {
    this.files.delete(path);
    for (const [request, each] of this.requests) if (each === path) this.requests.delete(request);
  }

  clear(): void {
    this.files.clear();
    this.requests.clear();
  }
}
