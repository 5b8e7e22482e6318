/**
 * Describes a service to the simulator.
 *
 * Each simulated node runs the production state machine, replica, log and gateway. Clients are ordinary objects outside
 * the nodes; they reach the nodes over connections and check the responses. `Up` is the type of messages to a gateway,
 * and `Down` the type of messages from it. Both are bytes or plain data, and must not change after they are sent.
 *
 * A run depends only on its seed. So simulated code takes time and random numbers from its {@link GatewayHost} or
 * {@link ServiceRun}. It must not use promises, because a run never returns to the event loop.
 */

import type { EngineName, StateMachine } from "@quorate/consensus";
import type { Group } from "@quorate/host";
import type { NodeId, Random } from "@quorate/kernel";
import type { Bug, Mark, Parameters, Settings } from "@quorate/lab";
import type { Turn } from "@quorate/net";
import type { Clock } from "@quorate/service";

export type AnyMachine = StateMachine<unknown>;

export interface SimulatedService<Machine extends AnyMachine, Up, Down> {
  /** The name for `quorate simulate`. */
  readonly name: string;
  /**
   * The version of this service's simulation. Increase it after any change that could make a recorded simulation run
   * replay differently.
   */
  readonly version: number;
  /** A one-line description of the service, without a full stop. */
  readonly summary: string;
  readonly engine: EngineName;
  /**
   * The service's own parameters. Every service also has `nodes`, `checkpointBytes`, `batchBytes` and `damagePermille`.
   */
  readonly parameters?: Parameters;
  /** The guarantees that the service's checkers test. {@link ServiceRun.violated} accepts only their names. */
  readonly guarantees: readonly Guarantee[];
  readonly marks: readonly Mark[];
  readonly bugs: readonly Bug[];
  /**
   * Whether to check that a member shares its good copy of a value. The checker calls the machine's `nameValues`, so
   * set this only if that method changes nothing. Default false.
   */
  readonly checksSharedCopies?: boolean;
  /** Formats a message for traces. Default: its fields. */
  messageText?(message: Up | Down): string;
  /** Called once for each run, before the nodes start. */
  open(run: ServiceRun<Machine, Up, Down>): ServiceWorkload<Machine, Up, Down>;
}

export interface Guarantee {
  readonly name: string;
  readonly sentence: string;
}

/** The nodes and the clients of one simulation run. */
export interface ServiceWorkload<Machine extends AnyMachine, Up, Down> {
  /** Creates an empty state machine. Called each time a node starts. */
  machine(node: NodeId): Machine;
  /** Starts the gateway of a node that has recovered its state. Returns the function that accepts connections. */
  gateway(host: GatewayHost<Machine>): (link: Link<Down>) => LinkHandler<Up>;
  /**
   * Makes some client do something. It is called every few milliseconds, sometimes in bursts, and ten times a second
   * once the faults have ended.
   * @param op - A number for the operation that is unique in the run.
   * @param random - This operation's own random numbers, so that it stays the same when a run is shrunk.
   * @param node - A running node for new connections. Once the faults have ended, it is a node that must be able to
   *   serve.
   * @param words - The operation's text, if the run specifies it explicitly. Such an operation causes no connection
   *   faults.
   */
  operate(op: number, random: Random, node: NodeId, words?: readonly string[]): void;
  /** Called after every step of a node, so it must be fast. */
  stepped?(host: GatewayHost<Machine>): void;
  /**
   * Describes what still has to happen before the service counts as recovered, or returns undefined if it has
   * recovered.
   *
   * It is called ten times a second once faults have ended for the `core` nodes. Other nodes may stay cut off forever.
   * The run fails if recovery takes more than 30 seconds.
   */
  missing?(core: readonly NodeId[]): string | undefined;
  /** Called at the end of a run without a violation, for checks of the whole history. */
  ended?(): void;
}

/** What a gateway gets from its simulated node. Its timers and connections last until the node crashes. */
export interface GatewayHost<Machine extends AnyMachine> {
  readonly node: NodeId;
  readonly machine: Machine;
  /** The node's group. Do not use its methods that return promises. */
  readonly group: Group<ReturnType<Machine["apply"]>>;
  /** The node's clock. It drifts, jumps and differs between nodes, but stands still within a step. */
  readonly clock: Clock;
  readonly turn: Turn;
  /** A source of random numbers, which differ on each node and after each start. */
  readonly random: Random;
}

/** What a simulated run offers to a service's clients and checkers. */
export interface ServiceRun<Machine extends AnyMachine, Up, Down> {
  readonly nodes: readonly NodeId[];
  readonly settings: Settings;
  /** The name of the bug that this run plants on purpose, if any. */
  readonly bug: string | undefined;
  /** Milliseconds since the start of the run, independent of the nodes' clocks. */
  readonly now: number;
  /** Calls `task` after `ms`, unless the returned function is called first. */
  after(ms: number, task: () => void): () => void;
  /** Opens a connection, on which messages can be sent at once. If the node is down, `onClose` follows. */
  connect(node: NodeId, handler: LinkHandler<Down>): Link<Up>;
  /** Gives a checker read-only access to a node. Returns undefined if the node is down. */
  host(node: NodeId): GatewayHost<Machine> | undefined;
  /**
   * Reports that an operation which needs a quorum has succeeded. This must happen at least once after the faults have
   * ended.
   */
  served(): void;
  /** Ends the run with a violation. */
  violated(guarantee: string, text: string): void;
  mark(name: string): void;
}

/** One end of a connection. As in TCP, the other end receives a prefix of the messages, in order, after any delay. */
export interface Link<Message> {
  /** Sends a message. It does nothing once the connection has closed. */
  send(message: Message): void;
  /**
   * Closes the connection. The other end gets `onClose` after the messages that were already sent, and this end's
   * handler is not called again.
   */
  close(): void;
}

export interface LinkHandler<Message> {
  onMessage(message: Message): void;
  /** Called when the other end has closed or crashed, or when the connection was reset. */
  onClose(): void;
}
