/** A node that runs within a service, so that the copies of the service are the cluster. */

import { createHash } from "node:crypto";

import type { RunningNode } from "@quorate/server";

import { connect, type Quorate } from "../index.ts";
import { Embedded, type NodeOptions, notStarted } from "./embedded.ts";
import { JsonMachine } from "./json-machine.ts";
import { checkedMachine, type Machine } from "./machine.ts";
import { Proposer } from "./proposer.ts";

/** A state machine that all nodes replicate. */
export interface Replicated<State, Command, Result> {
  /**
   * Applies a command after all earlier ones. Resolves to its result when a majority has stored its changes.
   * @throws TypeError if JSON does not preserve the command
   * @throws QuorateError; its `outcome` says whether the command may have been applied
   * @example
   * const total = await counter.execute(5);
   */
  readonly execute: (command: Command) => Promise<Result>;
  /**
   * A copy of the state, with the effects of all commands with a known result. `select` chooses the part to be copied.
   * @throws QuorateError
   * @example
   * const total = await counter.read((state) => state.total);
   */
  readonly read: { (): Promise<State>; <Part>(select: (state: State) => Part): Promise<Part> };
}

/** Ids of groups for machines of applications; lower ones belong to services. */
const FIRST_ID = 100;
const IDS = 900;

/** A node within this program. The copies of the program are the cluster. */
export class Node {
  private readonly node: Embedded;
  /** Functions that add a machine to the node, by the id of its group. */
  private readonly machines = new Map<number, (node: RunningNode) => void>();

  /**
   * @throws Error that names the wrong option
   * @example
   * const node = new Node({ name: "n1", dataDir: "data/n1" });
   */
  constructor(options: NodeOptions) {
    this.node = new Embedded(options);
  }

  /**
   * Replicates a state machine under a name. Call it before {@link start}, on all nodes alike.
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
    if (this.node.started !== undefined)
      throw new RangeError("replicate must be called before start");
    if (this.machines.has(id))
      throw new RangeError(`${name} collides with another machine: choose another name`);
    let proposer: Proposer<State, Command, Result> | undefined;
    this.machines.set(id, (node) => {
      const replica = new JsonMachine();
      const group = node.replicate({ id, name, machine: replica });
      proposer = new Proposer(this.node.settings.name, group, replica, checked);
    });
    return {
      execute: (command) => proposer?.execute(command) ?? notStarted(),
      read: <Part>(select?: (state: State) => Part) => proposer?.read(select) ?? notStarted(),
    };
  }

  /**
   * Resolves when the node serves. A new cluster serves when most of its nodes have started. With the flag `join`, the
   * node first waits for `quorate members add`.
   * @throws the error of a port or data directory that cannot be used, or of a cluster that refuses this node.
   * @example
   * await node.start();
   */
  start(): Promise<void> {
    const beforeStart = (node: RunningNode): void => {
      for (const add of this.machines.values()) add(node);
    };
    return this.node.start({ beforeStart });
  }

  /**
   * `host:port` of a port of this node, by its name: `etcd`, `http`, `peer`.
   * @example
   * await fetch(`http://${node.address("http")}/health`);
   */
  address(port: string): string {
    return this.node.address(port);
  }

  /**
   * A client of this node, for keys, locks and leaders.
   * @example
   * await using q = node.connect();
   * await q.put("greeting", "hello");
   */
  connect(): Quorate {
    return connect(this.address("etcd"));
  }

  /**
   * Transfers leadership to another node within `graceMs`, and stops.
   * @throws the error of a service or file that cannot be closed. The node stops all the same, and acknowledged writes stay
   *   stored.
   * @example
   * process.once("SIGTERM", () => void node.stop());
   */
  async stop(graceMs: number = 1000): Promise<void> {
    await this.node.stop(graceMs);
  }
}

/** The same on every node and in every release. */
function idOf(name: string): number {
  return FIRST_ID + (createHash("sha256").update(name).digest().readUInt32BE() % IDS);
}
