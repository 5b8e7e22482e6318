/**
 * The rules of the queues behind the client's locks. The client follows them to take a lock, and a node follows them to
 * show its holders on the status page. etcd and ZooKeeper store each entry of a queue under this key:
 *
 *     __quorate/locks/v1/NAME/MODE-[delayed-]ID
 *
 * Clients exclude each other only if they agree on this layout, so a release must never change it.
 * docs/reference/lock-keys.md describes it for users.
 */

/** The part of a request that decides when its entry holds the lock. */
export interface Mode {
  /**
   * The entry holds the lock while fewer than this many entries stand before it. It is 1, except for a semaphore, whose
   * entries also wait for every earlier entry with one permit. So a lock excludes a semaphore with the same name.
   */
  readonly permits: number;
  /** Whether the entry waits only for entries that are not shared. */
  readonly isShared: boolean;
}

/** The key under which the client keeps its own data. An application cannot write there. */
export const RESERVED = "__quorate";
/** The prefix of all locks' entries. The version of the layout follows it. */
export const LOCKS: string = `${RESERVED}/locks/`;
/**
 * The beginning of a shared entry's name. It sorts after the other modes, and after the hexadecimal names of
 * `etcdctl lock`, so all entries that are not shared lie in one range.
 */
export const SHARED = "shared-";
/** The beginning of the name of a semaphore's entry. */
export const PERMITS = "permits-";
const LABEL = /^(?:lock|permits-(\d+)|(shared))-(delayed-)?/;

/** Returns the beginning of an entry's name, which tells other clients how to treat the entry. */
export function labelOf({ permits, isShared, lockDelayMs }: Mode & { readonly lockDelayMs: number }): string {
  const mode = isShared ? SHARED : permits === 1 ? "lock-" : `${PERMITS}${permits}-`;
  return lockDelayMs > 0 ? `${mode}delayed-` : mode;
}

/**
 * Reads the label in an entry's key. The entry of another program, such as `etcdctl lock`, has none, and is exclusive.
 */
export function readLabel(key: string): Mode & { readonly hasDelay: boolean } {
  const [, permits = 1, shared, delayed] = LABEL.exec(key.slice(key.lastIndexOf("/") + 1)) ?? [];
  return { permits: Number(permits), isShared: shared !== undefined, hasDelay: delayed !== undefined };
}

/** Returns the entries that hold the lock. `queue` must begin with the oldest entry. */
export function holdersIn<Entry extends Mode>(queue: Iterable<Entry>): Entry[] {
  const holders: Entry[] = [];
  let [before, exclusiveBefore, isBehindLock] = [0, 0, false];
  for (const entry of queue) {
    const hasRoom = (entry.isShared ? exclusiveBefore : before) < entry.permits;
    if (hasRoom && !(isBehindLock && entry.permits > 1)) holders.push(entry);
    before++;
    if (!entry.isShared) exclusiveBefore++;
    isBehindLock ||= entry.permits === 1;
  }
  return holders;
}
