/** Which sessions may have a file in their caches, and which files must not be cached now. */

import { MultiMap } from "@quorate/kernel";

/** Maximum number of files that one session may cache, including cached "does not exist" answers. */
const MAX_PATHS = 100_000;

export class CachedFiles {
  /** For each path, the sessions that may have it cached. `paths` is the reverse index. */
  private readonly readers: MultiMap<string, string> = new MultiMap();
  private readonly paths: MultiMap<string, string> = new MultiMap();
  /** Number of changes under way, by path. */
  private readonly changing: Map<string, number> = new Map();

  readersOf(path: string): ReadonlySet<string> {
    return this.readers.get(path);
  }

  isChanging(path: string): boolean {
    return this.changing.has(path);
  }

  /** Registers that a session reads a file. Returns whether the session may cache it. */
  read(path: string, session: string): boolean {
    const known = this.paths.get(session);
    if (this.isChanging(path) || (known.size >= MAX_PATHS && !known.has(path))) return false;
    this.readers.add(path, session);
    this.paths.add(session, path);
    return true;
  }

  /**
   * If a session has cached the maximum number of files, yields the oldest ones. The client must drop them before it
   * may cache others.
   */
  *excessOf(session: string): IterableIterator<string> {
    const known = this.paths.get(session);
    let left = known.size < MAX_PATHS ? 0 : MAX_PATHS / 100;
    for (const path of known) {
      if (left-- === 0) return;
      yield path;
    }
  }

  dropped(path: string, session: string): void {
    this.readers.delete(path, session);
    this.paths.delete(session, path);
  }

  /** Forgets all cached files of a session that has ended. */
  forget(session: string): void {
    for (const path of this.paths.get(session)) this.dropped(path, session);
  }

  begin(paths: readonly string[]): void {
    for (const path of paths) this.changing.set(path, (this.changing.get(path) ?? 0) + 1);
  }

  end(paths: readonly string[]): void {
    for (const path of paths) {
      const left = this.changing.get(path)! - 1;
      if (left === 0) this.changing.delete(path);
      else this.changing.set(path, left);
    }
  }
}
