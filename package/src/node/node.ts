/** A node that runs inside an application, so that the application's instances form the cluster. */

import { createHash } from "node:crypto";

import { checkOptionNames } from "@quorate/kernel";
import type { RunningNode } from "@quorate/server";

import { connect, type Quorate } from "../entries/index.ts";
import { Embedded, type NodeOptions, notStarted } from "./embedded.ts";
import { type ChangeEvent, ChangeListeners } from "../replicate/change-events.ts";
import { hostForwarding } from "../replicate/forwarding.ts";
import { checkedMachine, type Machine } from "../replicate/machine.ts";
import { Replication, type ReplicationOptions } from "../replicate/replication.ts";

/** A state machine that all nodes replicate. */
export interface Replicated<State, Command, Result> {
  /**
   * Applies a command once, after this instance's earlier commands. Resolves to its result when a majority has stored
   * its changes. It is about equally fast on every instance.
   * @throws TypeError if JSON does not preserve the command
   * @throws QuorateError `refused` if `apply` has thrown, which changes nothing; `unavailable` after 10 s without a majority; or
   *   `closed` if the node stops. If its `outcome` is `"unknown"`, the command may have been applied, or may still be
   *   applied later.
   * @example
   * const total = await counter.execute(5);
   */
  readonly execute: (command: Command) => Promise<Result>;
  /**
   * Returns a copy of the state, which reflects every command whose result is already known. Pass `select` to copy only
   * a part of it.
   * @throws QuorateError `unavailable` without a majority, or `refused` if `select` has thrown or the state has a higher version
   * @example
   * const total = await counter.read((state) => state.total);
   */
  readonly read: { (): Promise<State>; <Part>(select: (state: State) => Part): Promise<Part> };
  /**
   * Calls `listener` after each command that changes the state, in command order, whichever instance executed it.
   * Returns a function that removes the listener. If a listener throws or rejects, the error is printed.
   * @example
   * seats.on("change", ({ changes }) => console.log(changes)); // [{ type: "set", path: ["12A"], value: "Ada" }]
   */
  readonly on: (event: "change", listener: (event: ChangeEvent<State>) => unknown) => () => void;
}

/** The first group id for an application's machines. Lower ids belong to services. */
const FIRST_ID = 100;
const IDS = 900;

const OPTIONS: Record<keyof NodeOptions, true> = {
  name: true,
  dataDir: true,
  cluster: true,
  services: true,
  flags: true,
  onFatal: true,
};

/** A node that runs inside your program. The program's instances form the cluster. */
export class Node {
  private readonly node: Embedded;
  /** The registered machines, by group id. */
  private readonly machines = new Map<number, ReplicationOptions>();
  /** The running machines by their names. It is empty until the cluster has accepted the node. */
  private readonly running = new Map<string, Replication>();

  /**
   * @throws Error that names the wrong option
   * @example
   * const node = new Node({ name: "n1", dataDir: "data/n1" });
   */
  constructor(options: NodeOptions) {
    // If `members` in place of `cluster` were ignored, each instance would found a cluster of its own.
    checkOptionNames(options, OPTIONS);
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
  replicate<State, Command, Result>(
    name: string,
    machine: Machine<State, Command, Result>,
  ): Replicated<State, Command, Result> {
    const checked = checkedMachine(machine);
    const id = idOf(name);
    if (this.node.started !== undefined) throw new RangeError("replicate must be called before start");
    if (this.machines.has(id)) throw new RangeError(`${name} collides with another machine: choose another name`);
    const { name: self, dataDir } = this.node.settings;
    const listeners = new ChangeListeners(checked);
    this.machines.set(id, { id, name, self, dataDir, machine: checked, listeners });
    const replicated: Replicated<unknown, unknown, unknown> = {
      execute: (command) => this.running.get(name)?.caller.execute(command) ?? notStarted(),
      read: (select?: (state: unknown) => unknown) => this.running.get(name)?.read(select) ?? notStarted(),
      on: (event: string, listener) => {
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
   * Starts the node, and resolves once it is serving. A new cluster serves when a majority of its nodes has started.
   * With the `join` flag, the node first waits for `quorate members add`.
   * @throws the error of a port or data directory that cannot be used, or of a cluster that refuses this node.
   * @example
   * await node.start();
   */
  async start(): Promise<void> {
    const beforeStart = (node: RunningNode, onError: (error: unknown) => void): void => {
      const send = hostForwarding(node, onError, (message) => this.running.get(message.machine)?.onMessage(message));
      for (const options of this.machines.values()) {
        this.running.set(options.name, new Replication(node, send, onError, options));
      }
    };
    const afterStop = async (): Promise<void> => {
      await Promise.all(Array.from(this.running.values(), (machine) => machine.close()));
    };
    await this.node.start({ beforeStart, afterStop });
    await Promise.all(Array.from(this.running.values(), (machine) => machine.loaded()));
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
   * Returns a client that is connected to this node, for keys, locks and leader election.
   * @example
   * await using q = node.connect();
   * await q.put("greeting", "hello");
   */
  connect(): Quorate {
    return connect(this.address("etcd"));
  }

  /**
   * Stops the node, after spending up to `graceMs` on transferring leadership to another node.
   * @throws the error of a service or file that cannot be closed. The node stops all the same, and acknowledged writes stay
   *   stored.
   * @example
   * process.once("SIGTERM", () => void node.stop());
   */
  async stop(graceMs: number = 1000): Promise<void> {
    await this.node.stop(graceMs);
  }
}

/** Derives a machine's group id from its name. The result must be the same on every node and in every release. */
function idOf(name: string): number {
  return FIRST_ID + (createHash("sha256").update(name).digest().readUInt32BE() % IDS);
}
