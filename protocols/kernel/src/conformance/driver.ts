/**
 * The interface through which the conformance suite tests a driver, the code that runs processes and carries out their
 * effects. Each driver has an adapter of a few hundred lines that starts a small cluster and records its effects.
 *
 * The suite contains no fixed delays. It waits `until` a condition holds, in virtual or real time, so a slow machine
 * makes the suite slow but does not make it fail.
 */

import type { NodeId, Process, RequestId } from "../process.ts";
import type { ScriptVocabulary, TimedReport, ScriptOutput } from "./script.ts";

/** A recorded effect of a node. */
export type Seen =
  /** A call of `ctx.note`. */
  | { readonly type: "note"; readonly note: TimedReport }
  /** An output, recorded at the moment when the layer above received it. */
  | { readonly type: "output"; readonly output: ScriptOutput }
  /**
   * A response, recorded at the moment when the local user received it. `request` is the id that {@link
   * Cluster.request} returned.
   */
  | { readonly type: "reply"; readonly request: RequestId; readonly response: ScriptOutput };

/** A driver that can start clusters, one at a time. */
export interface Driver {
  /**
   * Whether the driver can stall a disk with {@link Cluster.holdDisk}. If it cannot, the suite skips the cases that
   * need a stalled disk. Those are the cases that find most bugs.
   */
  readonly holdsDisk: boolean;

  /**
   * Starts a cluster in which all `nodes` are running. Each has an empty disk and knows the names of the other nodes.
   *
   * Messages between two running nodes arrive once the nodes are connected, but may be delayed, reordered and
   * duplicated. Messages may be lost while the nodes connect, because the suite repeats the first message until it
   * arrives.
   * @param create - Creates the process of a node at each of its starts.
   */
  open(nodes: readonly NodeId[], create: (node: NodeId) => Process<ScriptVocabulary>): Promise<Cluster>;
}

/** A cluster of a few nodes, controlled by the suite. */
export interface Cluster {
  /**
   * Sends a request to a running node. Returns an id that is unique in the cluster. Requests to one
   * node are delivered in order; several in a row arrive together if the driver supports that.
   *
   * @param onReply - Called synchronously with the response, after it was recorded in `seen`. It
   * may call `request`.
   */
  request(node: NodeId, program: ScriptVocabulary["Request"], onReply?: () => void): RequestId;

  /**
   * Crashes a node. Effects that were waiting for its disk are dropped, and no handler is called any more. Its last
   * records may be lost, unless they were reported durable. Resolves when the node is down.
   */
  crash(node: NodeId): Promise<void>;

  /**
   * Restarts a node with the content of its disk. Resolves when it is running. Earlier requests
   * without a response remain unanswered.
   */
  start(node: NodeId): Promise<void>;

  /**
   * Stalls a node's disk: no later write becomes durable until `releaseDisk`. Writes in flight may still complete, and
   * the driver may stall other disks, too. The suite calls this only while the node is running and has nothing to
   * write.
   */
  holdDisk(node: NodeId): void;

  /** Completes the held writes in order. Also allowed while the node is down. */
  releaseDisk(node: NodeId): void;

  /**
   * Runs the cluster until `holds` returns true, and then resolves to true. Resolves to false after the driver's
   * timeout (some seconds of real or virtual time). `holds` is fast and depends only on `seen` and on the processes. It
   * is called once at the start, and again after every recorded effect.
   *
   * The promise is rejected if a handler throws or a node stops by itself.
   */
  until(holds: () => boolean): Promise<boolean>;

  /** All effects of a node, across restarts, in order. */
  seen(node: NodeId): readonly Seen[];

  /** Stops everything and releases all resources. Called once, also after a failure. */
  close(): Promise<void>;
}

/** A test of one rule. */
export interface Case {
  /** The number of the rule in `protocols/kernel/PROTOCOL.md` that the case tests, such as "K4". */
  readonly rule: string;
  /** The name of the case: a sentence that states a fact. It is unique in the suite. */
  readonly title: string;
  /** A case that needs `heldDisk` runs only on drivers with {@link Driver.holdsDisk}. */
  readonly needs: "nothing" | "heldDisk";
  /**
   * Starts a cluster, runs the test, and closes the cluster.
   *
   * @throws ConformanceViolation if the driver violates the rule.
   */
  run(driver: Driver): Promise<void>;
}

/** Thrown when a driver violates a rule. The error message ends with the most recently recorded effects. */
export class ConformanceViolation extends Error {
  override readonly name = "ConformanceViolation";
}
