/**
 * Reads one lock's queue on behalf of all of a session's entries in it.
 *
 * ZooKeeper can only list a directory as a whole. If each entry did that for itself, a thousand waiting calls would
 * read a million names for each change. So the entries share their reads, and only one of them watches at a time.
 */

import { detached, hasCode } from "@quorate/calls";
import { holdersIn, type Mode, readLabel } from "@quorate/kernel/lock-queue";
import { childOf, read, readChildren, type Reply } from "@quorate/zookeeper/client";

import type { Place } from "../queue.ts";
import type { OnFailure } from "../backend.ts";
import type { EnsembleSession } from "./session.ts";
import { isMissing } from "./tree.ts";

export interface Node extends Mode {
  readonly path: string;
}

/** The end of an entry's name. Curator and kazoo look for the same texts. */
export const SEQUENCE: RegExp = /(?:-lock-|__lock__)(\d{10})$/;
export const BACKGROUND = { mayRepeat: true, isBackground: true } as const;

/** The views that are in use, by session and directory. */
const views = new WeakMap<EnsembleSession, Map<string, QueueView>>();

export class QueueView {
  private readonly session: EnsembleSession;
  private readonly directory: string;
  private users = 0;
  /** The read that has not been sent yet, and the end of the last one that has. */
  private nextRead: Promise<readonly Node[]> | undefined;
  private lastRead: Promise<unknown> = Promise.resolve();
  /** The places that wait, by their paths. */
  private readonly waiters = new Map<string, Mode & { readonly place: Place; readonly end: () => void }>();
  /**
   * Aborted to make the watch begin again, because the waiters have changed. It is undefined while there is no watch.
   */
  private round: AbortController | undefined;

  /** Returns the session's view of a queue. The caller must {@link leave} it. */
  static join(session: EnsembleSession, directory: string): QueueView {
    const all = views.get(session) ?? new Map<string, QueueView>();
    const view = all.get(directory) ?? new QueueView(session, directory);
    views.set(session, all.set(directory, view));
    view.users++;
    return view;
  }

  private constructor(session: EnsembleSession, directory: string) {
    this.session = session;
    this.directory = directory;
  }

  /** @param path - The entry's node, if it has one. */
  leave(path: string | undefined): void {
    if (--this.users === 0) views.get(this.session)!.delete(this.directory);
    if (path !== undefined && this.endWait(path)) this.round?.abort();
  }

  /** Returns the entries from a read that is sent after this call. The calls that come before it is sent share it. */
  read(onFailure: OnFailure): Promise<readonly Node[]> {
    this.nextRead ??= this.lastRead.then(async () => {
      this.nextRead = undefined;
      const reply = await this.session.call(read("getChildren2", this.directory), { mayRepeat: true, onFailure });
      return queueIn(this.directory, reply);
    });
    this.lastRead = this.nextRead.catch(() => {});
    return this.nextRead;
  }

  /** Grants a place when its turn has come. Also resolves, without a grant, if the node is gone or the place leaves. */
  awaitTurn(place: Place, { permits, isShared }: Mode): Promise<void> {
    return new Promise((end) => {
      this.waiters.set(place.id, { permits, isShared, place, end });
      if (this.round === undefined) void detached(() => this.watch());
      else this.round.abort();
    });
  }

  private async watch(): Promise<void> {
    while (this.waiters.size > 0) {
      const round = (this.round = new AbortController());
      try {
        await this.awaitChange(round.signal);
      } catch (error) {
        // Keep retrying during an outage, because it is up to the session to decide when a place is lost. After a
        // refusal, we could no longer notice a place's turn.
        if (!hasCode(error, "unavailable")) for (const path of this.waiters.keys()) this.endWait(path);
      }
      round.abort();
    }
    this.round = undefined;
  }

  /** Wakes the waiters that hold the lock or have lost their node, and then waits for the next relevant change. */
  private async awaitChange(signal: AbortSignal): Promise<void> {
    const { session, directory } = this;
    const asked = new Map(this.waiters);
    // Any node before ours can free a semaphore's permit, so its waiters watch the whole directory.
    const anyChange = [...asked.values()].some(({ permits }) => permits > 1) && session.event(directory, signal);
    const queue = queueIn(
      directory,
      await session.call(read("getChildren2", directory, anyChange !== false), BACKGROUND),
    );
    for (const { path } of holdersIn(queue)) asked.get(path)?.place.grant();
    const paths = new Set(queue.map(({ path }) => path));
    for (const [path, { place }] of asked) if (place.wasGranted || !paths.has(path)) this.endWait(path);
    const first = queue.findIndex(({ path }) => asked.has(path) && this.waiters.has(path));
    if (first < 0 || signal.aborted) return;
    if (anyChange !== false) return anyChange;
    // A lock's waiters go in order. The first waits for only one node, so that a release wakes only one client.
    const { path } = queue.slice(0, first).findLast((node) => !(queue[first]!.isShared && node.isShared))!;
    const event = session.event(path, signal);
    if (!isMissing(await session.call(read("getData", path, true), BACKGROUND), path)) await event;
  }

  private endWait(path: string): boolean {
    this.waiters.get(path)?.end();
    return this.waiters.delete(path);
  }
}

/** Returns the entries in a reply to `getChildren2`, with the oldest first. */
export function queueIn(directory: string, reply: Reply): readonly Node[] {
  if (isMissing(reply, directory)) return [];
  const nodes = readChildren(reply.body).flatMap((name) => {
    const number = SEQUENCE.exec(name)?.[1];
    if (number === undefined) return [];
    const { permits, isShared } = readLabel(name);
    return { permits, isShared, path: childOf(directory, name), number: Number(number) };
  });
  // On Quorate, sequence numbers start again at 0 after 2^31, so compare them by their signed distance in 31 bits.
  return nodes.toSorted((a, b) => (a.number - b.number) << 1);
}
