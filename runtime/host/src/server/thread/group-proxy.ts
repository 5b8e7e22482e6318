/**
 * The main thread's proxy for a group that runs in a worker thread. It holds a recent copy of the group's status, and
 * forwards method calls to the thread.
 */

import type { ReplicaOutput } from "@quorate/consensus";

import { HostError } from "../../core/errors.ts";
import type { GroupStatus } from "../../core/group/group.ts";
import {
  type GroupUpdate,
  type GroupMethod,
  type GroupOutput,
  METHODS,
  type NodeGroup,
} from "../../core/group/node-group.ts";
import type { Remote } from "./channel.ts";
import type { ToThread } from "./messages.ts";

/** Default timeout for a call to the worker thread. It applies unless the call's last parameter is a timeout. */
const CALL_MS = 15_000;
const MAX_LATENCIES = 5000;

export class GroupProxy {
  readonly group: NodeGroup;
  private readonly remote: Remote<ToThread>;
  private readonly listeners = new Set<(output: ReplicaOutput) => void>();
  private readonly latencies: number[] = [];
  private status: GroupStatus;

  constructor({ fields, status }: GroupUpdate, remote: Remote<ToThread>) {
    const { id } = fields;
    const { listeners, latencies } = this;
    this.remote = remote;
    this.status = status;
    const methods = METHODS.map((name) => [name, (...all: unknown[]) => this.ask(name, all)]);
    this.group = {
      ...fields,
      // The cast is safe because each forwarding function takes and returns the same as the group's method.
      ...(Object.fromEntries(methods) as Pick<NodeGroup, (typeof METHODS)[number]>),
      isStopped: false,
      get isLeader() {
        const { role, fault } = this.status();
        return role === "leader" && fault === "";
      },
      latencies: { take: () => latencies.splice(0) },
      status: () => {
        if (!this.group.isStopped) return this.status;
        return { ...this.status, role: "follower", leader: undefined };
      },
      reportHealth: (slow) => remote.tell("askGroup", id, "reportHealth", [slow]),
      reportArriving: (peer) => remote.tell("askGroup", id, "reportArriving", [peer]),
      listen: (listener) => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
      openState: async () => {
        const { sequence, ...state } = await remote.call("openState", id);
        return { ...state, pieces: this.pieces(sequence) };
      },
    };
  }

  update({ fields, status, latencies }: GroupUpdate, output?: GroupOutput): void {
    Object.assign(this.group, fields);
    this.status = status;
    this.latencies.push(...latencies.slice(0, MAX_LATENCIES - this.latencies.length));
    if (output !== undefined) for (const listener of this.listeners) listener(output);
  }

  /**
   * Forwards a call to the worker thread. The call also gets a timeout in the main thread, because a timer in a busy
   * worker could not fire.
   */
  private ask(method: GroupMethod, parameters: readonly unknown[]): Promise<unknown> {
    const { id, isStopped } = this.group;
    if (isStopped) return Promise.reject(stopped(true));
    const last = parameters.at(-1);
    const afterMs = typeof last === "number" ? last : CALL_MS;
    return new Promise((resolve, reject) => {
      const expire = (): void => reject(new HostError({ code: "timeout", afterMs }));
      const timer = setTimeout(expire, afterMs);
      this.remote
        .call("askGroup", id, method, parameters)
        .then(resolve, (error: unknown) => reject(error instanceof HostError ? error : stopped(false)))
        .finally(() => clearTimeout(timer));
    });
  }

  private pieces(sequence: number): AsyncIterableIterator<Uint8Array> {
    const { remote } = this;
    async function* all(): AsyncGenerator<Uint8Array, void> {
      for (let isLast = false; !isLast;) {
        const slice = await remote.call("nextSlice", sequence);
        yield* slice.items;
        ({ isLast } = slice);
      }
    }
    // Override `return` to release the snapshot, because a generator that has not started would not run a `finally`
    // block.
    return Object.assign(all(), {
      return: () => {
        remote.tell("endSequence", sequence);
        return Promise.resolve({ done: true, value: undefined } as const);
      },
    });
  }
}

function stopped(definite: boolean): HostError {
  return new HostError({ code: "rejected", reason: "stopped", definite });
}
