/** A node that runs inside an application, so that the application's instances form the cluster. */

import { createHash } from "node:crypto";

import { type CallOptions, checkCall, type CloseOptions, closeTimeout, QuorateError } from "@quorate/calls";
import { type OptionNames, refuseOptions } from "@quorate/kernel";
import { FIRST_APPLICATION_ID, type RunningNode } from "@quorate/server";

import { connect, type ConnectOptions, type Quorate } from "@quorate/client";
import { CLOSE_MS } from "../open/lifetime.ts";
import { ChangeListeners, type StateChangeEvent } from "../replicate/change-events.ts";
import { hostForwarding } from "../replicate/forwarding.ts";
import { checkedMachine, type JsonMachine } from "../replicate/machine.ts";
import { Replication, type ReplicationOptions } from "../replicate/replication.ts";
import { Embedded } from "./embedded.ts";
import { checkIsAloneOnPurpose, checkNodeOptionNames, EMBEDDED_OPTIONS, type NodeOptions } from "./options.ts";

/** A state machine that all nodes replicate. The default of `timeoutMs` in its calls is that of the node. */
export interface Replicated<State, Command, Result> {
  /**
   * Applies a command once, after this instance's earlier commands. Resolves to its result when a majority has stored
   * its changes. It is about equally fast on every instance.
   * @throws TypeError if JSON does not preserve the command
   * @throws QuorateError `refused` if `apply` has thrown, which changes nothing; `unavailable` after the timeout;
   *   `cancelled`; or `closed` if the node stops. If its `outcome` is `"unknown"`, the command may have been applied,
   *   or may still be applied later.
   * @example
   * const total = await counter.execute(5);
   */
  readonly execute: (command: Command, options?: CallOptions) => Promise<Result>;
  /**
   * Returns a copy of the state, which reflects every command whose result is already known. Pass `select` to copy only
   * a part of it.
   * @throws QuorateError `unavailable` after the timeout, `refused` if the state has a higher version or `migrate` has
   *   failed, `cancelled` or `closed`. Errors of `select` are passed on.
   * @example
   * const total = await counter.read((state) => state.total);
   */
  readonly read: {
    <Part>(select: (state: State) => Part, options?: CallOptions): Promise<Part>;
    (options?: CallOptions): Promise<State>;
  };
  /**
   * Calls `listener` after each command that changes the state, in command order, whichever instance executed it.
   * Returns a function that removes the listener. If a listener throws or rejects, the error is logged.
   * @example
   * seats.on("change", ({ changes }) => console.log(changes)); // [{ type: "set", path: ["12A"], value: "Ada" }]
   */
  readonly on: (event: "change", listener: (event: StateChangeEvent<State>) => unknown) => () => void;
}

const IDS = 900;

const OPTIONS: OptionNames<NodeOptions> = { ...EMBEDDED_OPTIONS, services: true };

/** A node that runs inside your program. The program's instances form the cluster. */
export class Node {
  private readonly node: Embedded;
  /** The registered machines, by group id. */
  private readonly machines = new Map<number, ReplicationOptions>();
  /** The running machines by their names. It is empty until the cluster has accepted the node. */
  private readonly running = new Map<string, Replication>();

  /**
   * @throws TypeError or RangeError that names the wrong option, or QuorateError `storage` if the data directory is
   *   unusable
   * @example
   * const node = new Node({ name: "n1", dataDir: "data/n1" });
   */
  constructor(options: NodeOptions) {
    checkNodeOptionNames(options, OPTIONS);
    checkIsAloneOnPurpose(options);
    this.node = new Embedded(options);
  }

  /**
   * Replicates a state machine under a name. Call it before {@link start}, and in the same way on every node.
   * @throws TypeError that names the wrong property of the machine
   * @throws RangeError after the start, or if the name collides with that of another machine
   * @example
   * const counter = node.replicate("counter", {
   *   initial: { total: 0 },
   *   apply: (state, amount: number) => (state.total += amount),
   * });
   */
  replicate<State, Command, Result, OldState = unknown>(
    name: string,
    machine: JsonMachine<State, Command, Result, OldState>,
    ...more: never[]
  ): Replicated<State, Command, Result> {
    refuseOptions(more, "version and migrate belong to the machine");
    if (typeof name !== "string" || name === "")
      throw new TypeError("the name of a machine must be a non-empty string");
    const checked = checkedMachine(machine);
    const id = idOf(name);
    if (this.node.hasBegun) throw new RangeError("replicate must be called before start");
    if (this.machines.has(id)) throw new RangeError(`${name} collides with another machine: choose another name`);
    const { name: self, dataDir } = this.node.settings;
    const { logger, timeoutMs } = this.node;
    const listeners = new ChangeListeners(checked, logger);
    this.machines.set(id, { id, name, self, dataDir, machine: checked, listeners, logger, timeoutMs });
    const replicated: Replicated<unknown, unknown, unknown> = {
      execute: (command, options) => this.serving(name)?.caller.execute(command, options) ?? this.refuse(options),
      read: async (first?: CallOptions | ((state: unknown) => unknown), second?: CallOptions) => {
        const [select, options = {}] = typeof first === "function" ? [first, second] : [undefined, first ?? second];
        checkCall(options);
        try {
          return await (this.serving(name)?.read(select, options) ?? this.refuse(options));
        } catch (error) {
          // When the node stops, a read that is still waiting for the leader fails as `unavailable`. Report it as
          // `closed` instead, like every other call, so that the caller does not retry it here.
          if (error instanceof QuorateError && error.code === "unavailable") this.node.checkOpen();
          throw error;
        }
      },
      on: (event: string, listener, ...more: never[]) => {
        refuseOptions(more, "to remove the listener, call the function that this call returns");
        if (event !== "change" || typeof listener !== "function") {
          throw new TypeError('on needs the event "change" and a function');
        }
        return listeners.add(listener);
      },
    };
    // The cast is safe because all states and results come from `machine`'s own functions.
    return replicated as Replicated<State, Command, Result>;
  }

  /**
   * Starts the node, and resolves once it has loaded its data and listens. It does not wait for the other instances,
   * but `execute` and `read` do. With the `join` flag, the node first waits for `quorate members add`. There is no
   * timeout by default. If the start fails, the node is closed.
   * @throws QuorateError `address` if a port is in use, `storage` if the data directory is in use or damaged, `refused`
   *   if the cluster does not accept this node, `unavailable` after the timeout, `cancelled` or `closed`.
   * @example
   * await node.start();
   */
  async start(options: CallOptions = {}): Promise<void> {
    checkCall(options);
    const beforeStart = (node: RunningNode, onError: (error: unknown) => void): void => {
      const send = hostForwarding(node, onError, (message) => this.running.get(message.machine)?.onMessage(message));
      for (const machine of this.machines.values()) {
        this.running.set(machine.name, new Replication(node, send, onError, machine));
      }
    };
    const forAll = (action: (machine: Replication) => Promise<void>) =>
      Promise.all(Array.from(this.running.values(), action));
    await this.node.start(
      {
        beforeStart,
        afterStart: () => forAll((machine) => machine.loaded()),
        drain: (timeoutMs) => forAll((machine) => machine.drained(timeoutMs)),
        afterStop: () => forAll((machine) => machine.close()),
      },
      options,
    );
  }

  /**
   * Returns the `host:port` of one of this node's ports: `etcd`, `http` or `peer`.
   * @example
   * await fetch(`http://${node.address("http")}/health`);
   */
  address(port: string): string {
    return this.node.address(port);
  }

  /**
   * Returns a client that is connected to this node, for keys, locks and leader election. It takes the options of
   * `connect`.
   * @example
   * await using q = node.connect();
   * await q.put("greeting", "hello");
   */
  connect(options?: ConnectOptions): Quorate {
    this.node.checkOpen();
    return connect(this.address("etcd"), options);
  }

  /**
   * Lets the waiting calls finish, hands over the leadership, and stops the node. It waits for at most `timeoutMs`
   * (default 1000). Calls that are still waiting then reject as `closed`.
   * @throws QuorateError `storage` if a file cannot be closed. The node stops all the same, and acknowledged writes
   *   stay stored.
   * @example
   * process.on("SIGTERM", () => void node.close());
   */
  async close(options: CloseOptions = {}): Promise<void> {
    await this.node.close(closeTimeout(options, CLOSE_MS));
  }

  /** The same as {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns a machine that takes calls, or undefined if the node has not started or is closing. */
  private serving(name: string): Replication | undefined {
    return this.node.isClosed ? undefined : this.running.get(name);
  }

  private refuse(options: CallOptions = {}): Promise<never> {
    return new Promise(() => {
      checkCall(options);
      this.node.checkOpen();
      throw new QuorateError("unavailable", "the node has not started");
    });
  }
}

/** Derives a machine's group id from its name. The result must be the same on every node and in every release. */
function idOf(name: string): number {
  return FIRST_APPLICATION_ID + (createHash("sha256").update(name).digest().readUInt32BE() % IDS);
}
