/**
 * The locks' queues on ZooKeeper. An entry is an ephemeral sequential node, as in Curator's `InterProcessMutex`, and
 * the zxid of its creation is its token. Its parent is a container node, which the servers delete soon after its last
 * child.
 */

import { randomUUID } from "node:crypto";

import { atMost, detached, hasCode, pause, QuorateError } from "@quorate/calls";
import { holdersIn, labelOf, readLabel } from "@quorate/kernel/lock-queue";
import {
  check,
  childOf,
  Code,
  CONTAINER,
  create,
  EPHEMERAL,
  getAcl,
  multi,
  type Operation,
  parentOf,
  read,
  readChildren,
  readEphemerals,
  readFailure,
  readNode,
  readStat,
  remove,
  type Reply,
  SEQUENTIAL,
  setData,
  sync,
} from "@quorate/zookeeper/client";

import { type Keys, textOf } from "../keys.ts";
import { entriesPrefix, lockNameOf, queueKey } from "../lock-keys.ts";
import { type LockStatus, Place, type QueueEntry, RELEASE_MS, statusOf, WATCH_AFTER_MS } from "../queue.ts";
import type { LockRequest, OnFailure } from "../backend.ts";
import { lostLock } from "../validity.ts";
import { aclBelow, directory as ensureDirectory, guardedIn, LAST_SEQUENCE, nextSequence } from "./directories.ts";
import { BACKGROUND, type Node, queueIn, QueueView, SEQUENCE } from "./queue-view.ts";
import type { Caller, EnsembleSession } from "./session.ts";
import type { SharedSession } from "./shared-session.ts";
import { expectOk, isMissing, keyOf, pathOf, readNodes, refusal } from "./tree.ts";

const RETRY_MS = 200;
const READ = { mayRepeat: true };

/** One entry of this client, from its request until its node is gone. */
export class OwnEntry {
  private readonly shared: SharedSession;
  private readonly session: EnsembleSession;
  private readonly request: LockRequest;
  private readonly directory: string;
  private readonly view: QueueView;
  /** The node's path without its sequence number. It is unique to this request. */
  private readonly start: string;
  /** Aborts when the entry is released or lost, which ends its watches. */
  private readonly ending = new AbortController();
  private place: Place | undefined;
  /** Whether a request may have created the node. */
  private mayExist = false;

  /** @param shared - A session that the caller has joined for this entry. The entry leaves it again. */
  constructor(shared: SharedSession, request: LockRequest, directory: string) {
    this.shared = shared;
    this.session = shared.ensemble;
    this.request = request;
    this.directory = directory;
    this.view = QueueView.join(this.session, directory);
    this.start = childOf(directory, `${labelOf(request)}${randomUUID()}-lock-`);
  }

  /** Works like `Backend.enqueue`. */
  async enqueue(onFailure: OnFailure): Promise<Place | undefined> {
    try {
      const queue = await this.create(onFailure);
      const own = queue?.find(({ path }) => path.startsWith(this.start));
      if (queue !== undefined && own === undefined) throw lostLock(this.request.name);
      if (own?.path.endsWith(LAST_SEQUENCE) === true) await this.restartNumbers();
      const isHeld = own !== undefined && holdersIn(queue!).includes(own);
      if (own !== undefined && (isHeld || !this.request.ifFree)) return await this.placeOf(own.path, isHeld, onFailure);
    } catch (error) {
      const isSessionGone = this.session.isClosed;
      await this.release();
      throw isSessionGone ? lostLock(this.request.name) : error;
    }
    await this.release();
    return undefined;
  }

  /**
   * Creates the node, and returns the queue after that. Returns undefined if the request has `ifFree` and the lock is
   * busy.
   */
  private async create(onFailure: OnFailure): Promise<readonly Node[] | undefined> {
    const { session, directory, start, request } = this;
    const above = parentOf(directory)!;
    const data = Buffer.from(request.value).toString("latin1");
    const acls = [getAcl(directory), getAcl(above)] as const;
    const reads = request.ifFree ? ([sync(directory), read("getChildren2", directory), ...acls] as const) : acls;
    for (;;) {
      const replies: readonly Reply[] = await session.callAll(reads, { ...READ, onFailure });
      const list = request.ifFree ? replies[1] : undefined;
      const own = { ...request, path: start };
      if (list !== undefined && !holdersIn([...queueIn(directory, list), own]).includes(own)) return undefined;
      const queue = guardedIn(directory, replies.at(-2)!);
      if (queue !== undefined && nextSequence(queue.stat) === LAST_SEQUENCE) await this.restartNumbers();
      const parent = queue ?? guardedIn(above, replies.at(-1)!) ?? (await ensureDirectory(session, above));
      const acl = await aclBelow(session, parent, queue !== undefined);
      const operations: Operation[] = [create(start, { data, acl, flags: EPHEMERAL | SEQUENTIAL })];
      if (queue === undefined || (list !== undefined && isMissing(list, directory))) {
        operations.unshift(create(directory, { data: null, acl, flags: CONTAINER }));
      } else if (list !== undefined && !request.isShared) {
        // This check fails if anybody has joined since the read, so a call that loses never stands in the way of the
        // next one. It needs the directory's `Stat`, which follows the children in the reply. A shared call does
        // without it, because other readers would keep making it fail. If it races with a writer, it leaves the queue
        // again at once.
        operations.push(check(start + nextSequence(readStat(list.body))));
      }
      this.mayExist = true;
      const reply = await session.call(multi(...operations), { mayRepeat: false, onFailure });
      expectOk(reply);
      const failure = readFailure(reply.body);
      if (failure === undefined) return this.view.read(onFailure);
      this.mayExist = false;
      if (failure.code !== Code.noNode && failure.code !== Code.nodeExists) throw refusal(failure.code, directory);
    }
  }

  /**
   * Gives up an entry that has or would get the last sequence number, because several can have it, and nobody could
   * tell which came first. The numbers start again once the queue's earlier entries have left, and its directory is
   * deleted.
   * @throws QuorateError `unavailable`, so that the call tries again.
   */
  private async restartNumbers(): Promise<never> {
    if (this.mayExist) await this.findAndDelete();
    await this.session.call(remove(this.directory), READ);
    throw new QuorateError("unavailable", `the lock ${this.request.name} has used up ZooKeeper's sequence numbers`);
  }

  private async placeOf(path: string, isHeld: boolean, onFailure: OnFailure): Promise<Place> {
    const reply = await this.session.call(read("exists", path), { ...READ, onFailure });
    if (isMissing(reply, path)) throw lostLock(this.request.name);
    const { validity } = this.shared;
    const place = new Place({
      id: path,
      token: readStat(reply.body).czxid,
      lease: validity,
      release: () => this.release(),
    });
    this.place = place;
    if (isHeld) place.grant();
    const lose = (): void => place.lose();
    validity.signal.addEventListener("abort", lose);
    // Treat the lock as lost if a watch is refused too, because we could no longer notice that our node was deleted.
    void detached(() => this.watch(place))
      .catch(() => {})
      .finally(() => {
        validity.signal.removeEventListener("abort", lose);
        if (!this.ending.signal.aborted) lose();
      });
    return place;
  }

  /** Grants the place when its turn has come, and returns when it is lost or released. */
  private async watch(place: Place): Promise<void> {
    const { signal } = this.ending;
    if (place.wasGranted) await pause(WATCH_AFTER_MS, { signal, isBackground: true });
    else await this.view.awaitTurn(place, this.request);
    while (place.wasGranted && !signal.aborted) {
      try {
        if (!(await this.awaitOwnChange(place))) return;
      } catch (error) {
        // Keep retrying during an outage. It is up to the session to decide when the lock is lost.
        if (!hasCode(error, "unavailable")) throw error;
      }
    }
  }

  /** Waits until the holder's node may have changed. Returns false at once if it is gone or broken. */
  private async awaitOwnChange({ id }: Place): Promise<boolean> {
    const event = this.session.event(id, this.ending.signal);
    // Use `getData`, because `exists` would leave a watch on a missing node for as long as the connection lasts.
    const reply = await this.session.call(read("getData", id, true), BACKGROUND);
    if (isMissing(reply, id) || readNode(reply.body).stat.version !== 0) return false;
    await event;
    return true;
  }

  /**
   * Deletes the node, as {@link Place.release} describes. The session outlives the entry, so this goes on until it
   * succeeds.
   */
  private async release(): Promise<boolean> {
    const { session, shared } = this;
    this.ending.abort();
    this.view.leave(this.place?.id);
    let wasBroken = false;
    const deleteNode = async (): Promise<void> => {
      for (let path = this.place?.id; this.mayExist && !session.isClosed; path = undefined) {
        try {
          if (path === undefined) await this.findAndDelete();
          else
            wasBroken =
              isMissing(await session.call(remove(path), { mayRepeat: false }), path) && shared.validity.isCertain;
          return;
        } catch (error) {
          if (!(error instanceof QuorateError)) throw error;
          if (path === undefined) await pause(RETRY_MS, { isBackground: true });
        }
      }
    };
    const deleted = atMost(RELEASE_MS, deleteNode());
    shared.leave(deleted);
    await deleted;
    return !wasBroken;
  }

  /**
   * Deletes the node after a request without an answer. The `sync` ensures that this request has been executed, or
   * never will be, because the servers refuse requests from a session's former connections.
   */
  private async findAndDelete(): Promise<void> {
    const [, own] = await this.session.callAll([sync(this.start), readEphemerals(this.start)], READ);
    expectOk(own);
    for (const path of readChildren(own.body)) isMissing(await this.session.call(remove(path), READ), path);
  }
}

export async function readLocks(session: Caller, names: Keys): Promise<readonly LockStatus[]> {
  return statusOf(await readEntries(session, names));
}

/**
 * Deletes the holders' nodes. A node with a lock-delay gets a new version instead, which fences its holder but keeps
 * the next one waiting.
 */
export async function breakLock(session: Caller, name: string): Promise<number> {
  const [status] = await readLocks(session, name);
  const breaking = (status?.holders ?? []).map(async ({ id, value }) => {
    const path = pathOf(session, id);
    const change = readLabel(id).hasDelay ? setData(path, Buffer.from(value).toString("latin1")) : remove(path);
    return !isMissing(await session.call(change, { mayRepeat: false }), path);
  });
  return (await Promise.all(breaking)).filter(Boolean).length;
}

/** @throws QuorateError for a name that cannot be a node's. */
export function queuePath(session: Caller, name: string): string {
  return pathOf(session, queueKey(name));
}

async function readEntries(session: Caller, names: Keys): Promise<readonly QueueEntry[]> {
  const { nodes } = await readNodes(session, { prefix: entriesPrefix(names) });
  return nodes
    .filter(({ path, stat }) => SEQUENCE.test(path) && stat.ephemeralOwner !== 0)
    .map(({ path, data = "", stat }) => {
      const id = keyOf(session, path);
      const { permits, isShared, hasDelay } = readLabel(id);
      const value = textOf(Buffer.from(data, "latin1"));
      const isBroken = hasDelay && stat.version > 0;
      return { permits, isShared, name: lockNameOf(id), id, token: stat.czxid, value, isBroken };
    });
}
