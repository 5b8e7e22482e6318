/**
 * The description of a service for the simulator.
 *
 * Each simulated node runs the production state machine, replica, log and gateway. Clients are ordinary objects outside
 * of the nodes, which reach them over connections and check the responses. `Up` is the type of messages to a gateway
 * and `Down` that of messages from it: bytes or plain data, which must not change after they were sent.
 *
 * A run depends only on its seed. So the simulated code takes time and random numbers from its {@link GatewayHost} or
 * {@link ServiceRun}, and uses no promises, since a run never returns to the event loop.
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
  /** Must be increased when recorded runs may have other results. */
  readonly version: number;
  /** One line, without a full stop. */
  readonly summary: string;
  readonly engine: EngineName;
  /** Besides `nodes`, `checkpointBytes`, `batchBytes` and `damagePermille`, which every service has. */
  readonly parameters?: Parameters;
  /** The names that {@link ServiceRun.violated} accepts. */
  readonly guarantees: readonly Guarantee[];
  readonly marks: readonly Mark[];
  readonly bugs: readonly Bug[];
  /** Formats a message for traces. Default: its fields. */
  messageText?(message: Up | Down): string;
  /** Called once for each run, before the nodes start. */
  open(run: ServiceRun<Machine, Up, Down>): ServiceWorkload<Machine, Up, Down>;
}

export interface Guarantee {
  readonly name: string;
  readonly sentence: string;
}

/** The nodes and the clients of one run. */
export interface ServiceWorkload<Machine extends AnyMachine, Up, Down> {
  /** Creates an empty state machine for a start of a node. */
  machine(node: NodeId): Machine;
  /** Starts the gateway of a node that has recovered its state. Returns the function that accepts connections. */
  gateway(host: GatewayHost<Machine>): (link: Link<Down>) => LinkHandler<Up>;
  /**
   * Lets some client do something. Called every few milliseconds, sometimes in bursts, and ten times a second after the
   * faults.
   *
   * @param op - Unique in the run.
   * @param random - Belongs to this operation, so that it stays the same when a run is shrunk.
   * @param node - A running node for new connections. After the faults it is one that must serve.
   * @param words - The operation as the run spells it out, if it does. Such an operation causes no faults of connections.
   */
  operate(op: number, random: Random, node: NodeId, words?: readonly string[]): void;
  /** Called after every step of a node, so it must be fast. */
  stepped?(host: GatewayHost<Machine>): void;
  /**
   * Called ten times a second once the faults have ended within `core`; other nodes may be cut off for ever. Describes
   * what has not happened yet. The run ends when nothing is missing, and fails if that takes 30 seconds.
   */
  missing?(core: readonly NodeId[]): string | undefined;
  /** Called at the end of a run without a violation, for checks of the whole history. */
  ended?(): void;
}

/** The parts of one start of a node. Its timers and connections end with a crash. */
export interface GatewayHost<Machine extends AnyMachine> {
  readonly node: NodeId;
  readonly machine: Machine;
  /** Its methods that return promises cannot be used. */
  readonly group: Group<ReturnType<Machine["apply"]>>;
  /** Drifts, jumps, and differs between nodes. Stands still within a step. */
  readonly clock: Clock;
  readonly turn: Turn;
  /** Gives other numbers on each node and after each start. */
  readonly random: Random;
}

/** The functions of a run for clients and checkers. */
export interface ServiceRun<Machine extends AnyMachine, Up, Down> {
  readonly nodes: readonly NodeId[];
  readonly settings: Settings;
  /** The name of the planted bug. */
  readonly bug: string | undefined;
  /** Milliseconds since the start of the run, independent of the nodes' clocks. */
  readonly now: number;
  /** Calls `task` after `ms`, unless the returned function is called first. */
  after(ms: number, task: () => void): () => void;
  /** Opens a connection, on which messages can be sent at once. If the node is down, `onClose` follows. */
  connect(node: NodeId, handler: LinkHandler<Down>): Link<Up>;
  /** A running node, for checkers. They must not change it. */
  host(node: NodeId): GatewayHost<Machine> | undefined;
  /** An operation that needs a quorum has succeeded. This must happen at least once after the faults. */
  served(): void;
  /** Ends the run with a violation. */
  violated(guarantee: string, text: string): void;
  mark(name: string): void;
}

/** One end of a connection. As in TCP, the other end receives a prefix of the messages, in order, after any delay. */
export interface Link<Message> {
  /** Has no effect after the connection has closed. */
  send(message: Message): void;
  /** The other end gets `onClose` after the messages that were sent. The handler of this end is not called again. */
  close(): void;
}

export interface LinkHandler<Message> {
  onMessage(message: Message): void;
  /** The other end has closed or crashed, or the connection was reset. */
  onClose(): void;
}
