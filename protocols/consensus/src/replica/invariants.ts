/** Invariants of replicas with the journal as their state machine. Their logs have invariants of their own. */

import { BoundedMap, type Invariant, type NodeId } from "@quorate/kernel";

import type { LogVocabulary } from "../log/ordered-log.ts";
import { type Journal, REMEMBERED_COMMANDS } from "./journal.ts";
import type { Replica } from "./replica.ts";

/** Creates the invariants for one run. All commands of the run must be different. */
export function replicaInvariants<L extends LogVocabulary>(): readonly Invariant<Replica<L, number>>[] {
  return [new ExactlyOnce<L>()];
}

/** State machine safety (Raft §5.4.3) and exactly-once execution (Raft thesis §6.3). */
class ExactlyOnce<L extends LogVocabulary> implements Invariant<Replica<L, number>> {
  readonly name = "replica-S1";
  readonly sentence = "the state machine sees every committed command, once and in order";
  /**
   * The reference order of commands, as set by the first node to execute each one. `commands` maps positions to
   * commands, and `indices` is its inverse.
   */
  private readonly commands: BoundedMap<number, string> = new BoundedMap(4 * REMEMBERED_COMMANDS);
  private readonly indices: BoundedMap<string, number> = new BoundedMap(4 * REMEMBERED_COMMANDS);
  private length = 0;
  /** The last checked index of each node since its start. */
  private readonly checked: Map<NodeId, number> = new Map();

  check(node: NodeId, { machine }: Replica<L, number>, restarted: boolean): string | undefined {
    const journal = machine as Journal;
    const checked = restarted ? 0 : this.checked.get(node)!;
    const { length } = journal;
    if (length === checked && !restarted) return undefined;
    if (length < checked) return `${node} had executed ${checked} commands, and now ${length}`;
    this.checked.set(node, length);
    for (let index = Math.max(checked, journal.first); index < length; index++) {
      const command = journal.at(index)!;
      const first = this.commands.get(index);
      if (index < this.length) {
        if (first === undefined || first === command) continue;
        return `${node} executes ${command} at ${index}, where ${first} was executed`;
      }
      const earlier = this.indices.get(command);
      if (earlier !== undefined) return `${node} executes ${command} at ${earlier} and at ${index}`;
      this.commands.set(index, command);
      this.indices.set(command, index);
      this.length = index + 1;
    }
    return undefined;
  }
}
