/**
 * Implements a lease on ZooKeeper as a set of ephemeral nodes in a shared session. The session outlives the lease, so
 * the lease has to delete its nodes itself.
 */

import { atMost, type Limit, pause, QuorateError } from "@quorate/calls";
import { read, readChildren, readEphemerals, readStat, sync } from "@quorate/zookeeper/client";

import type { Session } from "../backend.ts";
import { anyOf } from "../signals.ts";
import { lostLease } from "../validity.ts";
import { commit } from "./changes.ts";
import type { EnsembleSession } from "./session.ts";
import type { SharedSession } from "./shared-session.ts";
import { expectOk, isMissing, keyOf, pathOf } from "./tree.ts";

/** How long `end` waits for the nodes to be deleted. After that, the deletions continue in the background. */
const END_MS = 2000;
const RETRY_MS = 200;
const READ = { mayRepeat: true };

export class ZooKeeperLease implements Session {
  /** Aborts when the session is lost, and when the lease is ended. */
  readonly signal: AbortSignal;
  private readonly shared: SharedSession;
  private readonly session: EnsembleSession;
  private readonly loss = new AbortController();
  /** Paths of the nodes that this lease may have created. */
  private readonly paths = new Set<string>();
  /** Calls that may still create nodes. */
  private readonly running = new Set<Promise<unknown>>();
  private ended: Promise<unknown> | undefined;

  /**
   * @param shared - The session that holds this lease's nodes. The caller must already have called `shared.join()`,
   *   which adds this lease to the session's count of users.
   */
  constructor(shared: SharedSession) {
    this.shared = shared;
    this.session = shared.ensemble;
    this.signal = anyOf(this.loss.signal, shared.validity.signal).signal;
  }

  get isCertain(): boolean {
    return this.shared.validity.isCertain && !this.signal.aborted;
  }

  async put(key: string, value: string | Uint8Array, limit?: Limit): Promise<number> {
    const path = pathOf(this.session, key);
    const changes = [{ type: "put", key, value } as const];
    const result = await this.create(path, () => commit(this.session.within(limit), { changes }, true));
    return result.type === "committed" ? result.revision : 0;
  }

  async end(): Promise<void> {
    if (this.ended === undefined) {
      this.ended = atMost(END_MS, this.deleteAll());
      this.loss.abort(lostLease());
      this.shared.leave(this.ended);
    }
    await this.ended;
  }

  private async create<T>(path: string, call: () => Promise<T>): Promise<T> {
    if (!this.isCertain) throw lostLease();
    this.paths.add(path);
    this.shared.owners.set(path, this);
    const result = call();
    this.running.add(result);
    return result
      .catch((error: unknown): never => {
        throw this.isCertain || !(error instanceof QuorateError) ? error : lostLease(error.outcome);
      })
      .finally(() => this.running.delete(result));
  }

  /** Deletes the lease's nodes, and retries until they are gone or the session is closed. */
  private async deleteAll(): Promise<void> {
    await Promise.allSettled(this.running);
    await Promise.all(
      Array.from(this.paths, async (path) => {
        while (this.owns(path) && !this.session.isClosed) {
          await this.delete(path).catch(() => pause(RETRY_MS, { isBackground: true }));
        }
      }),
    );
    if (this.session.isClosed) await this.session.close();
  }

  /**
   * Tries once to delete one of the lease's nodes. Unless a retry is needed, the lease then stops tracking the path.
   */
  private async delete(path: string): Promise<void> {
    const isDone = await this.shared.deletions.run(() => this.deleteKey(path, keyOf(this.session, path)));
    if (isDone && this.owns(path)) this.shared.owners.delete(path);
  }

  /**
   * Deletes a key, unless another lease has taken it over, which can happen at any time. Returns false after a
   * conflict.
   */
  private async deleteKey(path: string, key: string): Promise<boolean> {
    const reads = [sync(path), read("exists", path), readEphemerals(path)] as const;
    const [, node, own] = await this.session.callAll(reads, READ);
    expectOk(own);
    if (isMissing(node, path) || !readChildren(own.body).includes(path) || !this.owns(path)) return true;
    const { type } = await commit(this.session, {
      changes: [{ type: "delete", keys: key }],
      conditions: [{ key, revision: readStat(node.body).mzxid }],
    });
    return type === "committed";
  }

  private owns(path: string): boolean {
    return this.shared.owners.get(path) === this;
  }
}
