/** Implements the client's `Service` on Chubby. It suits keys that are small and rarely change. */

import { type ClientTls, pause, QuorateError } from "@quorate/calls";
import { Chubby, type ChubbyOptions, type OpenFile } from "@quorate/chubby/client";

import type { Keys } from "../keys.ts";
import type { Batch, ClusterMember, Commit, Committed, LockStatus, Service, Session, State } from "../service.ts";
import { lostLease } from "../validity.ts";
import { commit } from "./changes.ts";
import { readState } from "./files.ts";
import { ChubbyLease } from "./lease.ts";
import { readLocks, withoutLocks } from "./locks.ts";

export interface ChubbyServiceOptions {
  /** `host:port` of the nodes' HTTP ports. */
  readonly endpoints: readonly string[];
  readonly tls: ClientTls | undefined;
  /** The client's access token. */
  readonly password: string | undefined;
  readonly timeoutMs: number;
}

const RETRY_MS = 1000;

export class ChubbyService implements Service {
  readonly hasLockDelay = true;
  readonly hasSnapshots = false;
  private readonly options: ChubbyOptions;
  private readonly cell: Chubby;

  constructor({ endpoints, tls, password, timeoutMs }: ChubbyServiceOptions) {
    this.options = {
      endpoints,
      patienceMs: timeoutMs,
      ...(tls && { tls }),
      ...(password !== undefined && { token: password }),
    };
    this.cell = new Chubby(this.options);
  }

  async read(keys: Keys): Promise<State> {
    const state = await readState(this.cell, keys);
    return typeof keys === "string" ? state : withoutLocks(this.cell, state);
  }

  commit(changes: Commit): Promise<Committed> {
    return commit(this.cell, changes);
  }

  /** Opens a session. It takes no TTL, because Chubby's master chooses the lease time. */
  async openSession(): Promise<Session> {
    const ended = new AbortController();
    const onEvent = (event: string): void => {
      if (event === "jeopardy" || event === "expired") ended.abort(lostLease());
    };
    const cell = new Chubby({ ...this.options, onEvent });
    try {
      await cell.connect();
    } catch (error) {
      await cell.close();
      throw error;
    }
    return new ChubbyLease(cell, ended);
  }

  locks(names: Keys): Promise<readonly LockStatus[]> {
    return readLocks(this.cell, names);
  }

  watch(): AsyncGenerator<Batch, void, undefined> {
    throw new QuorateError(
      "refused",
      "Chubby stores no history, so a watch would miss changes: use live(), a map with the latest values",
    );
  }

  async *follow(prefix: string, signal: AbortSignal): AsyncGenerator<State, void, undefined> {
    let wake = (): void => {};
    const onEvent = (): void => wake();
    // Events can be lost when the session or the master changes, so every wake-up reads all keys again.
    const cell = new Chubby({ ...this.options, onEvent });
    const directories = new Directories(cell, onEvent);
    signal.addEventListener("abort", onEvent, { once: true });
    let isFirst = true;
    try {
      while (!signal.aborted) {
        const event = new Promise<void>((resolve) => (wake = resolve));
        try {
          const state = await readState(cell, { prefix }, (path) => directories.watch(path));
          yield await withoutLocks(cell, state);
          isFirst = false;
          await event;
        } catch (error) {
          if (isFirst) throw error;
          await pause(RETRY_MS, { signal, isBackground: true });
        }
      }
    } finally {
      signal.removeEventListener("abort", onEvent);
      await cell.close();
    }
  }

  members(): Promise<readonly ClusterMember[]> {
    const advice = "run `quorate status`, or connect to the cluster's etcd port";
    const reason = `Chubby does not list its nodes: ${advice}`;
    return Promise.reject(new QuorateError("refused", reason));
  }

  async ping(): Promise<void> {
    await this.cell.lockStatus("/");
  }

  close(): Promise<void> {
    return this.cell.close();
  }
}

/** Keeps directories open in order to receive events about the files in them. */
class Directories {
  private readonly cell: Chubby;
  private readonly onEvent: () => void;
  private readonly open = new Map<string, OpenFile>();

  constructor(cell: Chubby, onEvent: () => void) {
    this.cell = cell;
    this.onEvent = onEvent;
  }

  async watch(path: string): Promise<void> {
    if (this.open.get(path)?.isOpen === true) return;
    const onEvent = (event: string): void => {
      if (event === "handleInvalid") this.open.delete(path);
      this.onEvent();
    };
    const file = await this.cell.open(path, {
      rights: ["read"],
      interests: ["children"],
      create: "may",
      isDirectory: true,
      onEvent,
    });
    this.open.set(path, file);
  }
}
