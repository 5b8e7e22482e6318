/** Changes of keys, and the same under the condition that a lock is held. */

import type { QuorateError } from "@quorate/calls";

import { Conflicts } from "./conflicts.ts";
import { bytesOfValue, checkKey, type Keys, textOf } from "./keys.ts";
import { checkDataKey } from "./queue.ts";
import type { Committed, Condition, KeyChange, HeldLock, Service, State } from "./service.ts";
import { settled } from "./settled.ts";

/** Reads and changes of a transaction. The changes are made together at its end, or not at all. */
export interface Transaction {
  /**
   * Reads a key as it was at the beginning of the transaction, or as the transaction itself has written it.
   * @throws QuorateError `unavailable` or `refused` if the read fails. Nothing has been written at that point.
   * @example
   * const job = await tx.get("waiting/7");
   */
  readonly get: (key: string) => Promise<string | undefined>;
  /**
   * Sets a key at the commit.
   * @example
   * tx.put("running/7", "resize");
   */
  readonly put: (key: string, value: string | Uint8Array) => void;
  /**
   * Deletes a key at the commit.
   * @example
   * tx.delete("waiting/7");
   */
  readonly delete: (key: string) => void;
}

/** The lock under which changes are made. */
export interface Guard {
  readonly place: HeldLock;
  /** Called when a server has found that the lock is lost, perhaps after a part of the changes. Returns the error to throw. */
  readonly onLost: (isPartial: boolean) => QuorateError;
}

interface Observed {
  /** 0 if the key did not exist. */
  readonly revision: number;
  readonly value: string | undefined;
}

type Success = Extract<Committed, { readonly type: "committed" }>;

export class Writes {
  private readonly service: Service;
  private readonly guard: Guard | undefined;

  constructor(service: Service, guard?: Guard) {
    this.service = service;
    this.guard = guard;
  }

  /** Returns the revision of the change. */
  async put(key: string, value: string | Uint8Array): Promise<number> {
    return (await this.change({ type: "put", key, value })).revision;
  }

  /** Returns the number of keys that existed. */
  async delete(keys: Keys): Promise<number> {
    return (await this.change({ type: "delete", keys })).deleted;
  }

  async transact<T>(work: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    const conflicts = new Conflicts();
    for (;;) {
      const attempt = new Attempt(this.service);
      const outcome = await settled(() => work(attempt));
      if (await this.takesEffect(attempt, outcome.type === "failed")) {
        if (outcome.type === "failed") throw outcome.error;
        return outcome.value;
      }
      await conflicts.wait();
    }
  }

  /** Makes the changes of an attempt, unless it has failed. False if it has read what others have changed since. */
  private async takesEffect(attempt: Attempt, hasFailed: boolean): Promise<boolean> {
    const conditions = attempt.conditions();
    const changes = hasFailed ? [] : attempt.changes();
    // With snapshots all reads are from one revision, so they need no confirmation.
    const isConsistent = this.service.hasSnapshots || conditions.length === 0;
    const needsLock = this.guard !== undefined && !hasFailed;
    if (isConsistent && changes.length === 0 && !needsLock) return true;
    return (await this.commit(changes, conditions)) !== undefined;
  }

  private async change(change: KeyChange): Promise<Success> {
    // Without conditions there is no conflict.
    return (await this.commit([change]))!;
  }

  /**
   * Undefined after a conflict.
   * @throws QuorateError `lost` if the lock is not held
   */
  private async commit(
    changes: readonly KeyChange[],
    conditions: readonly Condition[] = [],
  ): Promise<Success | undefined> {
    for (const change of changes) if (change.type === "put") checkDataKey(change.key);
    const { guard } = this;
    const result = await this.service.commit({ changes, conditions, place: guard?.place });
    // Without a lock none can be lost.
    if (result.type === "lost") throw guard!.onLost(result.isPartial === true);
    return result.type === "committed" ? result : undefined;
  }
}

/** One execution of a transaction's function. */
class Attempt implements Transaction {
  private readonly service: Service;
  private readonly observed = new Map<string, Observed>();
  /** Undefined stands for a deletion. */
  private readonly written = new Map<string, string | Uint8Array | undefined>();
  /** The first read. All others are from its revision. */
  private first: Promise<State> | undefined;

  constructor(service: Service) {
    this.service = service;
  }

  readonly get = async (key: string): Promise<string | undefined> => {
    if (this.written.has(key)) {
      const value = this.written.get(key);
      return value instanceof Uint8Array ? textOf(value) : value;
    }
    const known = this.observed.get(key);
    if (known !== undefined) return known.value;
    const read = this.read(key, this.first);
    this.first ??= read;
    const [entry] = (await read).entries;
    // Without snapshots, another read of the key may have returned an earlier value meanwhile: the commit checks that one.
    const observed = this.observed.get(key) ?? {
      revision: entry?.revision ?? 0,
      value: entry?.value,
    };
    this.observed.set(key, observed);
    return observed.value;
  };

  readonly put = (key: string, value: string | Uint8Array): void => {
    checkKey(key);
    bytesOfValue(value);
    this.written.set(key, value);
  };

  readonly delete = (key: string): void => {
    checkKey(key);
    this.written.set(key, undefined);
  };

  private async read(key: string, first: Promise<State> | undefined): Promise<State> {
    return this.service.read(key, (await first)?.revision);
  }

  conditions(): readonly Condition[] {
    return Array.from(this.observed, ([key, { revision }]) => ({ key, revision }));
  }

  changes(): readonly KeyChange[] {
    return Array.from(this.written, ([key, value]): KeyChange => {
      return value === undefined ? { type: "delete", keys: key } : { type: "put", key, value };
    });
  }
}
