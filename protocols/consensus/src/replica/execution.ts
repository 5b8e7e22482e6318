/**
 * Executes committed entries: the state machine applies the commands of each
 * batch at most once, and the sessions remember the outcomes. The state here is
 * the same on every replica that has applied the same entries.
 */

import { type Codec, invariant, type NodeId } from "@quorate/kernel";

import type { Entry, Index } from "../log/entry.ts";
import { type Batch, type Item, OPEN_SESSION, readBatch } from "./batch.ts";
import type { Outcome, Seal } from "./messages.ts";
import { outcomeCodec, ReplicatedState, StateSink, StateSource } from "./replicated-state.ts";
import { type Admission, Sessions } from "./sessions.ts";
import type { StateMachine } from "./state-machine.ts";

/** From this number on, applied entries are removed from the queue when they are half of it. */
const MIN_DONE = 4_096;

/** A committed batch, and whether it was executed. */
export interface Executed<R> {
  readonly batch: Batch;
  readonly admission: Admission<Outcome<R>>["type"];
}

/** Receives the outcome of the command at `offset` of a batch, before the next command is applied. */
export type OnOutcome<R> = (batch: Batch, offset: number, outcome: Outcome<R>) => void;

export class Execution<R> {
  readonly machine: StateMachine<R>;
  /** Index of the last entry applied. */
  applied: Index = 0;
  private readonly outcome: Codec<Outcome<R>>;
  private readonly sessions: number;
  private state: ReplicatedState<R>;
  /** Committed entries, of which the first `done` are applied. */
  private committed: Entry[] = [];
  private done = 0;

  /** @param sessions - Maximum number of client sessions. */
  constructor(machine: StateMachine<R>, sessions: number) {
    this.machine = machine;
    this.outcome = Object.freeze(outcomeCodec(machine.results));
    this.sessions = sessions;
    this.state = new ReplicatedState(sessions);
  }

  /** The last entry of the log, once it is applied. Later entries have no effect. */
  get seal(): Seal | undefined {
    return this.state.seal;
  }

  /** Queues committed entries, the first of which is at `index`. */
  commit(index: Index, entries: readonly Entry[]): void {
    const expected = this.applied + this.committed.length - this.done + 1;
    invariant(index === expected, "replica-S1: the machine sees every entry, once and in order");
    for (const entry of entries) this.committed.push(entry);
  }

  /** The committed entry to apply next. */
  get next(): Entry | undefined {
    return this.committed[this.done];
  }

  /** Applies {@link next}. Returns the batch in the entry, if there is one. */
  applyNext(onOutcome?: OnOutcome<R>): Executed<R> | undefined {
    const entry = this.committed[this.done]!;
    const { length } = this.committed;
    if (++this.done === length || (this.done >= MIN_DONE && 2 * this.done >= length)) {
      this.committed = this.committed.slice(this.done);
      this.done = 0;
    }
    this.applied++;
    if (this.seal !== undefined) return undefined;
    if (entry.kind === "seal") this.state.seal = { index: this.applied, data: entry.data };
    if (entry.kind !== "command") return undefined;
    // An entry that is not a batch has no effect on any replica.
    const batch = readBatch(entry.data);
    return batch && this.execute(batch, onOutcome);
  }

  /**
   * Applies recovered entries that no quorum has confirmed, for a cluster that has lost it for good. The replica must
   * not be started afterwards.
   */
  applyUnconfirmed(entries: readonly Entry[]): void {
    this.commit(this.applied + 1, entries);
    while (this.next !== undefined) this.applyNext();
  }

  private execute(batch: Batch, onOutcome: OnOutcome<R> | undefined): Executed<R> {
    const { client, epoch, sequence, acknowledged, timeMs, items } = batch;
    const { nodes } = this.state;
    this.state.timeMs = Math.max(this.state.timeMs, timeMs);
    // Only the first batch of an epoch opens its session (replica-S2); later ones wait for it.
    const isNew = epoch > nodes.epochOf(client);
    if (isNew && sequence > 1) return { batch, admission: "early" };
    if (isNew) nodes.open(client, epoch);
    const admission = nodes.admit(client, epoch, sequence).type;
    if (admission !== "next") return { batch, admission };
    const outcomes = items.map((item, i) => {
      const outcome = this.run(item, i);
      onOutcome?.(batch, i, outcome);
      return outcome;
    });
    nodes.record(client, sequence, acknowledged, outcomes);
    return { batch, admission };
  }

  private run({ session, sequence, command }: Item, offset: number): Outcome<R> {
    const { clients, timeMs } = this.state;
    const at = { index: this.applied, timeMs };
    if (session === "") return { type: "executed", result: this.machine.apply(command, at) };
    if (session === OPEN_SESSION) {
      const opened = `${this.applied}.${offset}`;
      clients.open(opened, 0);
      return { type: "opened", session: opened };
    }
    const admission = clients.admit(session, 0, sequence);
    if (admission.type === "repeated") return admission.results?.[0] ?? { type: "sessionLost" };
    if (admission.type !== "next") return { type: "sessionLost" };
    const outcome = { type: "executed", result: this.machine.apply(command, at) } as const;
    // A client sends its next command after it has the result of the last one.
    clients.record(session, sequence, sequence - 1, [outcome]);
    return outcome;
  }

  /** The last executed batch of a node's epoch; 0 if there is none. */
  lastOf(client: NodeId, epoch: number): number {
    return this.state.nodes.lastOf(client, epoch);
  }

  /** The outcomes of a batch that was executed, unless its node has acknowledged them. */
  outcomesOf(client: NodeId, epoch: number, sequence: number): readonly Outcome<R>[] | undefined {
    const admission = this.state.nodes.admit(client, epoch, sequence);
    return admission.type === "repeated" ? (admission.results ?? []) : undefined;
  }

  // Snapshots.

  /** Opens a snapshot of the current state. */
  snapshot(): StateSource {
    return new StateSource(this.state.write(this.outcome), this.machine.snapshot());
  }

  /** The latest time of any batch. */
  get timeMs(): number {
    return this.state.timeMs;
  }

  /** Opens the current state for another cluster, in which no node has proposed a batch yet. */
  snapshotForOthers(): StateSource {
    const { state, outcome, machine } = this;
    return new StateSource(state.write(outcome, new Sessions(Infinity)), machine.snapshot());
  }

  /** Begins to build a state from a snapshot. */
  receive(): StateSink<R> {
    return new StateSink(new ReplicatedState(this.sessions), this.machine.receive(), this.outcome);
  }

  /** Replaces the current state by a complete one, after the entry at `index`. */
  install(index: Index, { state, machine }: StateSink<R>): void {
    this.machine.install(machine);
    this.state = state;
    this.applied = index;
    this.committed = [];
    this.done = 0;
  }
}
