/**
 * Invariants of a protocol, checked on all nodes of a cluster. The simulator, the transcripts, the conformance suites
 * and the model checker use the same objects, so each invariant is written once, in the protocol's folder.
 *
 * An invariant may store data about the run in its fields. These must be plain data (K2), since the model checker
 * copies and compares them: states with different fields count as different. So an invariant should store as little
 * as possible.
 */

import type { NodeId, Process, Vocabulary } from "./process.ts";
import { refuseAsync, synchronous } from "./synchronous.ts";

type MessageOf<P> = P extends Process<infer V extends Vocabulary> ? V["Message"] : never;

/**
 * A safety property of a protocol whose processes have the class `P`. Each method returns a description of the
 * violation, or `undefined` if the property holds.
 */
export interface Invariant<P> {
  /** The invariant's id, such as `raft-I3`. It is unique in the repository, and defined on the protocol's page. */
  readonly name: string;
  /** The invariant in words, as the paper or the protocol's page states it. */
  readonly sentence: string;

  /**
   * Called after each start and after each step of a node.
   *
   * @param restarted - Whether this is the first call since the node started, which may have lost data that was not
   * durable.
   */
  check?(node: NodeId, process: P, restarted: boolean): string | undefined;

  /**
   * Called when a message leaves a node.
   *
   * @param recovered - The process as recovered from the node's disk at this time.
   */
  checkMessage?(node: NodeId, message: MessageOf<P>, recovered: P): string | undefined;

  /**
   * Checks what the nodes have on disk. Called after each step of any node, and must not change the invariant's fields.
   * @param recovered - Returns the process as recovered from a node's disk at this time, also for a node that is down.
   */
  checkDisks?(recovered: (node: NodeId) => P): string | undefined;
}

/** A violated invariant. */
export interface Broken {
  /** The {@link Invariant.name} of the violated invariant. */
  readonly invariant: string;
  /** One line that names the node and describes the violation. */
  readonly text: string;
}

/**
 * Checks a protocol's invariants during one test or simulation. Each method returns the first violation that it finds.
 */
export class InvariantChecker<P> {
  private readonly invariants: readonly Invariant<P>[];
  private readonly ofMessages: readonly Invariant<P>[];
  private readonly ofDisks: readonly Invariant<P>[];
  private readonly recovered: ((node: NodeId) => P) | undefined;
  /** The process object that was last seen on each node. A different object means that the node has restarted. */
  private readonly processes: Map<NodeId, P> = new Map();

  /**
   * @param invariants - Created for this run.
   * @param recovered - Returns the process as recovered from a node's disk at this time. Without it, messages and disks
   * are not checked.
   */
  constructor(invariants: readonly Invariant<P>[], recovered?: (node: NodeId) => P) {
    for (const each of invariants) refuseAsync(each, ["check", "checkMessage", "checkDisks"]);
    this.invariants = invariants.filter((each) => each.check !== undefined);
    this.ofMessages = invariants.filter((each) => each.checkMessage !== undefined);
    this.ofDisks = invariants.filter((each) => each.checkDisks !== undefined);
    this.recovered = recovered;
  }

  /** Checks the invariants after a node has started or taken a step. */
  stepped(node: NodeId, process: P): Broken | undefined {
    const restarted = this.processes.get(node) !== process;
    if (restarted) this.processes.set(node, process);
    for (const invariant of this.invariants) {
      const text = synchronous(invariant.check!(node, process, restarted), invariant, "check");
      if (text !== undefined) return { invariant: invariant.name, text };
    }
    if (this.recovered === undefined) return undefined;
    for (const invariant of this.ofDisks) {
      const text = synchronous(invariant.checkDisks!(this.recovered), invariant, "checkDisks");
      if (text !== undefined) return { invariant: invariant.name, text };
    }
    return undefined;
  }

  /** Checks the invariants on messages when a message leaves a node. */
  sent(node: NodeId, message: MessageOf<P>): Broken | undefined {
    if (this.recovered === undefined || this.ofMessages.length === 0) return undefined;
    const recovered = this.recovered(node);
    for (const invariant of this.ofMessages) {
      const text = synchronous(invariant.checkMessage!(node, message, recovered), invariant, "checkMessage");
      if (text !== undefined) return { invariant: invariant.name, text };
    }
    return undefined;
  }

  /**
   * Checks several running nodes at once, for drivers that do not check after every step. Returns the first violation
   * in the form `name: text`.
   */
  check(nodes: readonly (readonly [NodeId, P])[]): string | undefined {
    for (const [node, process] of nodes) {
      const broken = this.stepped(node, process);
      if (broken !== undefined) return `${broken.invariant}: ${broken.text}`;
    }
    return undefined;
  }
}
