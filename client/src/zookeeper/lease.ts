/**
 * A session of ZooKeeper as a lease. The lock is a queue of ephemeral nodes below its name, as that of Curator's
 * `InterProcessMutex`. The zxid of the node's creation is the fencing token.
 */

import { randomUUID } from "node:crypto";

import { hasCode, QuorateError } from "@quorate/calls";
import {
  childOf,
  Code,
  create,
  EPHEMERAL,
  read,
  readChildren,
  readStat,
  SEQUENTIAL,
  sync,
} from "@quorate/zookeeper/client";

import { type Keys, textOf } from "../keys.ts";
import { busy, lockKeyName, queuesOf, statusOf, waitsFor } from "../queue.ts";
import type { LockRequest, LockStatus, Place, Session } from "../service.ts";
import { anyOf } from "../signals.ts";
import { lostLease, lostLock, Validity } from "../validity.ts";
import { commit, makeDirectory } from "./changes.ts";
import { type EnsembleOptions, EnsembleSession } from "./session.ts";
import { isMissing, pathOf, readNodes, refusal } from "./tree.ts";

/** The names that Curator and kazoo give to the nodes of a lock. */
const IN_QUEUE = /(?:-lock-|__lock__)(\d{10})$/;
const READ = { mayRepeat: true };

export class ZooKeeperLease implements Session {
  private readonly validity = new Validity();
  private readonly session: EnsembleSession;

  static async open(
    options: EnsembleOptions,
    ttlSeconds: number,
    graceSeconds: number,
  ): Promise<Session> {
    const lease = new ZooKeeperLease(options, ttlSeconds, graceSeconds);
    try {
      await lease.session.call(sync("/"), READ);
      return lease;
    } catch (error) {
      await lease.end();
      throw error;
    }
  }

  private constructor(options: EnsembleOptions, ttlSeconds: number, graceSeconds: number) {
    this.session = new EnsembleSession(
      options,
      ttlSeconds * 1000,
      {
        onRenewed: (askedAt, sessionMs) => this.validity.renew(askedAt, sessionMs),
        onExpired: () => this.validity.end(),
      },
      graceSeconds * 1000,
    );
  }

  get signal(): AbortSignal {
    return this.validity.signal;
  }

  get isCertain(): boolean {
    return this.validity.isCertain;
  }

  async put(key: string, value: string | Uint8Array): Promise<number> {
    const changes = [{ type: "put", key, value } as const];
    try {
      const result = await commit(this.session, { changes }, true);
      return result.type === "committed" ? result.revision : 0;
    } catch (error) {
      throw this.isCertain || !(error instanceof QuorateError) ? error : lostLease(error.outcome);
    }
  }

  async acquire(request: LockRequest): Promise<Place> {
    const { name, signal } = request;
    try {
      const place = await this.wait(request, anyOf(signal, this.signal).signal);
      const end = (): void => this.validity.end();
      // A holder that cannot watch its node is not certain of the lock.
      this.deletionOf(place.proof).then(end, end);
      return place;
    } catch (error) {
      throw this.isCertain && !(error instanceof Gone) ? error : lostLock(name);
    }
  }

  end(): Promise<void> {
    this.validity.end();
    return this.session.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }

  private async wait(request: LockRequest, stop: AbortSignal): Promise<Place> {
    const { value, isShared, ifFree } = request;
    const directory = pathOf(request.name);
    const id = randomUUID();
    let own: string | undefined;
    for (;;) {
      const queue = await this.queue(directory);
      const at = queue.findIndex((name) => name.includes(id));
      if (at < 0 && own !== undefined) throw new Gone();
      if (at < 0) {
        await this.enter(directory, `${lockKeyName(id, isShared)}-lock-`, value);
        continue;
      }
      own = childOf(directory, queue[at]!);
      const earlier = queue.slice(0, at).map((name) => childOf(directory, name));
      const previous = earlier.findLast((path) => waitsFor(isShared, path));
      if (previous === undefined) return { token: await this.createdAt(own), proof: own };
      if (ifFree) throw busy(request.name);
      stop.throwIfAborted();
      const event = this.session.event(previous, stop, false);
      const found = await this.session.call(read("exists", previous, true), READ);
      if (!isMissing(found)) await event;
    }
  }

  /** Resolves when the node is gone, or the lease has ended. */
  private async deletionOf(path: string): Promise<void> {
    const options = { ...READ, isBackground: true };
    while (!this.signal.aborted) {
      const event = this.session.event(path, this.signal, true);
      try {
        if (isMissing(await this.session.call(read("exists", path, true), options))) return;
        await event;
      } catch (error) {
        // The lease decides how long the lock outlasts an outage.
        if (!hasCode(error, "unavailable")) throw error;
      }
    }
  }

  /** Names of the nodes of the lock, in their order. */
  private async queue(directory: string): Promise<readonly string[]> {
    const reply = await this.session.call(read("getChildren2", directory), READ);
    if (isMissing(reply)) return [];
    const numberOf = (name: string): number => Number(IN_QUEUE.exec(name)?.[1]);
    return readChildren(reply.body)
      .filter((name) => IN_QUEUE.test(name))
      .toSorted((a, b) => numberOf(a) - numberOf(b));
  }

  private async enter(directory: string, name: string, value: string): Promise<void> {
    const data = Buffer.from(value).toString("latin1");
    const node = create(childOf(directory, name), { data, flags: EPHEMERAL | SEQUENTIAL });
    try {
      const { code } = await this.session.call(node, { mayRepeat: false });
      if (code === Code.noNode) await makeDirectory(this.session, directory);
      else if (code !== Code.ok) throw refusal(code);
    } catch (error) {
      // If it is unknown whether there is a node, the queue tells it.
      if (!(error instanceof QuorateError && error.outcome === "unknown")) throw error;
    }
  }

  private async createdAt(path: string): Promise<number> {
    const reply = await this.session.call(read("exists", path), READ);
    if (isMissing(reply)) throw new Gone();
    return readStat(reply.body).czxid;
  }
}

export async function readLocks(
  session: EnsembleSession,
  names: Keys,
): Promise<readonly LockStatus[]> {
  const { nodes } = await readNodes(session, queuesOf(names));
  const contenders = nodes
    .filter(({ path }) => IN_QUEUE.test(path))
    .map(({ path, data = "", stat }) => {
      return { key: path.slice(1), token: stat.czxid, value: textOf(Buffer.from(data, "latin1")) };
    });
  return statusOf(names, contenders);
}

/** The node of this client was deleted. */
class Gone extends Error {}
