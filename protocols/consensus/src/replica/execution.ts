/**
 * Executes committed entries: the state machine applies the commands of each
 * batch at most once, and the sessions remember the outcomes. The state here is
 * the same on every replica that has applied the same entries.
 */

import { type Codec, invariant, type NodeId, synchronous } from "@quorate/kernel";

import type { Entry, Index } from "../log/entry.ts";
import { type ValueDisk, ValueLost, type ValueRef } from "../values/value-disk.ts";
import { type Omitted, type OnLost, ValueSource } from "../values/value-pieces.ts";
import type { Values } from "../values/values.ts";
import { type Batch, type Item, OPEN_SESSION, readBatch, WITHDRAWN } from "./batch.ts";
import { type ClusterSettings, laterVersionText, readSettingsEntry } from "./cluster-settings.ts";
import type { Digests } from "./digests.ts";
import { Lookahead, type OnOutcome } from "./lookahead.ts";
import type { VersionedCommand } from "./external-state.ts";
import type { Outcome, Seal } from "./messages.ts";
import { outcomeCodec, ReplicatedState, StateSink, StateSource } from "./replicated-state.ts";
import { type SequenceCheck, Sessions } from "./sessions.ts";
import { Slices } from "./slices.ts";
import type { StateMachine } from "./state-machine.ts";

/** Applied entries are removed from the queue in bulk, once there are this many and they make up half of the queue. */
const MIN_DONE = 4_096;

/** A committed batch, and whether it was executed. */
export interface Executed<R> {
  readonly batch: Batch;
  readonly check: SequenceCheck<Outcome<R>>["type"];
}

/**
 * Why the replica has stopped applying entries. `halted` means that this release cannot apply them. `discarded` means
 * that the state is wrong and waits for a snapshot to replace it.
 */
export interface Stop {
  readonly type: "halted" | "discarded";
  readonly reason: string;
}

/** A batch that is being executed. */
interface Running<R> {
  readonly entry: Entry;
  readonly batch: Batch;
  /** The latest timestamp in the log before this batch. */
  readonly timeMs: number;
  /** The outcomes of the batch's commands that have finished so far. */
  readonly outcomes: Outcome<R>[];
  /** The remaining work of the current command, if that command is long and is therefore spread over several steps. */
  slices: Slices<R> | undefined;
  /**
   * While a long command is unfinished, predicts the results of the commands queued behind it, so that some can be
   * answered early.
   */
  lookahead?: Lookahead<R> | undefined;
  /** A large value that the next command needs but the disk has lost. The command waits until the value is repaired. */
  awaited?: ValueRef | undefined;
}

export class Execution<R> {
  readonly machine: StateMachine<R>;
  /** Index of the last applied entry (Raft's `lastApplied`). */
  applied: Index = 0;
  stop: Stop | undefined;
  /**
   * Whether the disk has lost the state at {@link applied}. The machine then holds an earlier state or an empty one,
   * which nothing may use, until a snapshot replaces it (replica-S28).
   */
  isLost = false;
  /** The state's recent digests. Only a `NodeReplica` sets this. */
  digests: Digests | undefined;
  private readonly outcome: Codec<Outcome<R>>;
  private readonly sessions: number;
  private state: ReplicatedState<R>;
  /** Committed entries, of which the first `done` are applied. */
  private committed: Entry[] = [];
  private done = 0;
  /** Total data bytes of the committed entries that are not applied yet. */
  queuedBytes = 0;
  private disk: ValueDisk | undefined;
  /**
   * The large values that belonged to the state before a snapshot replaced it. They must stay on disk until the next
   * checkpoint is complete, because a restart would still need them.
   */
  private replaced: Values[] = [];
  /** Whether the disk may have files of values that only a lost state referred to. A checkpoint then removes them. */
  private hasOrphans = false;
  /**
   * The batch being executed. It stays set between steps only if a long command is unfinished, or a command waits for
   * the repair of a damaged value.
   */
  private running: Running<R> | undefined;

  /** @param sessions - Maximum number of client sessions. */
  constructor(machine: StateMachine<R>, sessions: number) {
    this.machine = machine;
    this.outcome = Object.freeze(outcomeCodec(machine.results));
    this.sessions = sessions;
    this.state = new ReplicatedState(sessions, machine.version ?? 1);
  }

  /** Sets the disk on which the state machine keeps large values. Call this before recovery. */
  attach(disk: ValueDisk): void {
    if (this.machine.values === undefined) return;
    this.disk = disk;
    this.machine.values.attach(disk);
  }

  /**
   * Deletes the large values that the recovered state does not refer to. No later restart can need them either, because
   * the records of that state are already durable.
   */
  onStart(): void {
    // A lost state's values may be the only copy, and its pieces may be readable again at the next start.
    this.hasOrphans = this.isLost;
    if (this.isLost) return;
    for (const values of this.replaced.splice(0)) values.drop();
    this.machine.values?.collect();
    this.disk?.removeOthers();
    this.checkValues();
  }

  /**
   * Checks whether the large values on disk are so damaged that only a snapshot can repair them. If so, discards the
   * state, including any half-applied command, and returns false (replica-S22).
   */
  checkValues(): boolean {
    const reason = this.machine.values?.damage ?? "";
    if (reason === "") return true;
    this.running = undefined;
    this.stop ??= { type: "discarded", reason: `the state is incomplete, since ${reason}` };
    return false;
  }

  /**
   * Whether further entries must wait: the disk is behind with large values, the next command needs a lost value, or
   * the state machine is busy.
   */
  get isBlocked(): boolean {
    const { values } = this.machine;
    const { awaited } = this;
    if (this.machine.isBusy === true) return true;
    return values?.file?.isFull === true || (awaited !== undefined && values!.lost.all.has(awaited));
  }

  /** The large value that blocks the next command because the disk has lost it, if there is one. */
  get awaited(): ValueRef | undefined {
    return this.running?.awaited;
  }

  /** Returns a large value that the command needs but the disk has lost, if there is one (replica-S22). */
  lostValueOf(command: Uint8Array): ValueRef | undefined {
    const { machine } = this;
    if (machine.checkCommand === undefined || !machine.values?.count) return undefined;
    try {
      machine.checkCommand(command);
      return undefined;
    } catch (error) {
      if (error instanceof ValueLost) return error.ref;
      throw error;
    }
  }

  /** The seal entry that ends the log, once it is applied. Later entries have no effect. */
  get seal(): Seal | undefined {
    return this.state.seal;
  }

  get settings(): ClusterSettings {
    return this.state.settings;
  }

  /** The latest cluster version that this release supports. */
  get supported(): number {
    return this.state.supported;
  }

  /** Whether this release knows the command, and the cluster version allows it (replica-S14). */
  allows(item: Item): boolean {
    return (this.versionOf(item) ?? Infinity) <= this.settings.version;
  }

  /** Whether this release knows all commands of a batch. */
  knows({ items }: Batch): boolean {
    for (const item of items) if (this.versionOf(item) === undefined) return false;
    return true;
  }

  private versionOf({ session, command }: Item): number | undefined {
    if (session === OPEN_SESSION || session === WITHDRAWN.session) return 1;
    return this.machine.versionOf === undefined ? 1 : this.machine.versionOf(command);
  }

  /** Index of the last entry that was queued or applied. */
  get lastCommitted(): Index {
    return this.applied + this.committed.length - this.done;
  }

  /** Whether the state is usable, and contains all committed entries. */
  get isIdle(): boolean {
    return this.stop === undefined && this.next === undefined;
  }

  /** Queues committed entries, the first of which is at `index`. */
  commit(index: Index, entries: readonly Entry[]): void {
    const expected = this.lastCommitted + 1;
    invariant(index === expected, "replica-S1: the machine sees every entry, once and in order");
    for (const entry of entries) this.committed.push(entry);
    this.queuedBytes += bytesOf(entries);
  }

  /**
   * Whether the entry at {@link applied} is only half applied. The state must not be read while it is (replica-S19).
   */
  get isUnfinished(): boolean {
    return this.running !== undefined;
  }

  /**
   * The unfinished entry, or else the next committed entry to apply. No new entry is returned while {@link stop} is
   * set.
   */
  get next(): Entry | undefined {
    if (this.running !== undefined) return this.running.entry;
    return this.stop === undefined ? this.committed[this.done] : undefined;
  }

  /**
   * Applies the entry {@link next}, or continues a long command in it. Halts instead if this release cannot apply the
   * entry. Returns the entry's batch of commands once all of them are finished.
   * @param onOutcome - Called with each command's outcome, before the next command is applied.
   */
  applyNext(onOutcome?: OnOutcome<R>): Executed<R> | undefined {
    if (this.running !== undefined) return this.execute(this.running, onOutcome);
    const entry = this.committed[this.done]!;
    const isCommand = entry.kind === "command" && this.seal === undefined;
    // An entry with neither a batch nor settings has no effect on any replica.
    const batch = isCommand ? readBatch(entry.data) : undefined;
    const settings = isCommand ? readSettingsEntry(entry.data) : undefined;
    this.stop = this.haltAt(batch, settings);
    if (this.stop !== undefined) return undefined;
    const { length } = this.committed;
    if (++this.done === length || (this.done >= MIN_DONE && 2 * this.done >= length)) {
      this.committed = this.committed.slice(this.done);
      this.done = 0;
    }
    this.applied++;
    this.queuedBytes -= entry.data.length;
    const { state, applied: index } = this;
    const { timeMs } = state;
    if (entry.kind === "seal") state.seal ??= { index, data: entry.data };
    if (settings !== undefined) {
      // Never lower the version. A leader may propose settings before it has applied earlier ones.
      const version = Math.max(settings.version, state.settings.version);
      state.settings = Object.freeze({ ...settings, version });
    }
    const executed = batch && { batch, check: this.admit(batch) };
    if (executed?.check === "next") {
      const running = { entry, batch: executed.batch, timeMs, outcomes: [], slices: undefined };
      return this.execute(running, onOutcome);
    }
    this.digests?.applied(index, timeMs, state.timeMs, this.machine);
    return executed;
  }

  /**
   * Returns a reason to halt if this release cannot apply the whole entry. Halting before the entry lets a later
   * release continue with it (replica-S15).
   */
  private haltAt(batch: Batch | undefined, settings: ClusterSettings | undefined): Stop | undefined {
    if (settings !== undefined && settings.version > this.supported) {
      return { type: "halted", reason: laterVersionText(settings.version, this.supported) };
    }
    if (batch === undefined || this.knows(batch)) return undefined;
    const reason = `entry ${this.applied + 1} has a command from ${batch.client} that this release does not know: run the release that wrote the log, which may be newer or older`;
    return { type: "halted", reason };
  }

  /**
   * Applies recovered entries that no quorum has confirmed, for a cluster that has lost its quorum for good. The
   * replica must not be started afterwards. Check {@link stop} to see whether all entries were applied.
   * @param onLost - Called for a lost value that a command needs. It repairs the value, throws, or returns to skip that
   *   command.
   */
  applyUnconfirmed(entries: readonly Entry[], onLost: (ref: ValueRef) => void): void {
    this.commit(this.applied + 1, entries);
    while (this.next !== undefined) {
      this.applyNext();
      const { awaited, running } = this;
      if (awaited === undefined) continue;
      onLost(awaited);
      if (this.machine.values!.lost.all.has(awaited)) running!.outcomes.push({ type: "sessionLost" });
    }
  }

  /**
   * While a long command is unfinished, reports the outcomes of later commands whose results are already certain
   * (replica-S24). One call examines about `bytes` bytes of entries.
   */
  lookAhead(bytes: number, onOutcome: OnOutcome<R>): void {
    const { running, machine, applied } = this;
    if (running === undefined || machine.preview === undefined || this.stop !== undefined) return;
    if (running.awaited !== undefined) return;
    if (running.lookahead === undefined) {
      const nodes = this.state.nodes.withoutResults();
      running.lookahead = new Lookahead(machine.preview(), nodes, applied);
      running.lookahead.onBatch(running.batch, running.outcomes.length, onOutcome);
    }
    const { lookahead } = running;
    for (let left = bytes; left > 0 && lookahead.index < this.lastCommitted;) {
      const entry = this.committed[this.done + lookahead.index - applied]!;
      left -= entry.data.length + 1;
      lookahead.onEntry(entry, onOutcome);
    }
  }

  /**
   * Returns the commands that would be executed if `entries` were committed after the last applied one, without
   * executing them, each with the cluster version that it would get. The machine's clients must not use sessions.
   */
  commandsIn(entries: readonly Entry[]): readonly VersionedCommand[] {
    const commands: VersionedCommand[] = [];
    let { version } = this.settings;
    const preview = { next: (bytes: Uint8Array) => void commands.push({ version, bytes }) };
    const lookahead = new Lookahead<R>(preview, this.state.nodes.withoutResults(), this.applied);
    for (const entry of entries) {
      const settings = entry.kind === "command" ? readSettingsEntry(entry.data) : undefined;
      if (settings === undefined) lookahead.onEntry(entry, () => {});
      else version = Math.max(version, settings.version);
    }
    return commands;
  }

  private admit(batch: Batch): Executed<R>["check"] {
    this.state.timeMs = Math.max(this.state.timeMs, batch.timeMs);
    return this.state.nodes.admitBatch(batch);
  }

  /**
   * Applies the remaining commands of a batch. Returns undefined if it has to pause, because a long command yields or a
   * command needs a value that the disk has lost.
   */
  private execute(running: Running<R>, onOutcome: OnOutcome<R> | undefined): Executed<R> | undefined {
    const { batch, outcomes } = running;
    this.running = undefined;
    for (let offset = outcomes.length; offset < batch.items.length; offset++) {
      const item = batch.items[offset]!;
      running.awaited = running.slices === undefined ? this.lostValueOf(item.command) : undefined;
      if (running.awaited !== undefined) {
        this.running = running;
        return undefined;
      }
      const begun = this.step(running, item, offset);
      if (!this.checkValues() || begun === undefined) return undefined;
      running.slices = begun instanceof Slices && !begun.isDone ? begun : undefined;
      if (running.slices !== undefined) {
        this.running = running;
        return undefined;
      }
      const outcome = begun instanceof Slices ? this.record(item, Slices.finish(begun)) : begun;
      running.lookahead = undefined;
      outcomes.push(outcome);
      onOutcome?.(batch, offset, outcome);
    }
    this.state.nodes.record(batch.client, batch.sequence, batch.acknowledged, outcomes);
    this.digests?.applied(this.applied, running.timeMs, this.state.timeMs, this.machine);
    return { batch, check: "next" };
  }

  /**
   * Runs a command, or the next part of a long command. Returns undefined if the command tried to read a value that the
   * disk has lost.
   */
  private step({ slices, entry }: Running<R>, item: Item, offset: number): Outcome<R> | Slices<R> | undefined {
    const { values } = this.machine;
    if (values !== undefined) values.lastFailure = "";
    try {
      slices?.step();
      return slices ?? this.begin(item, offset, entry);
    } catch (error) {
      if (error instanceof ValueLost && values?.lastFailure) return undefined;
      throw error;
    } finally {
      // Check for a failed read here, because the state machine may have caught the error and turned it into a result.
      if (values?.lastFailure) values.damage ||= values.lastFailure;
    }
  }

  private begin(item: Item, offset: number, { term }: Entry): Outcome<R> | Slices<R> {
    const { session, sequence, command } = item;
    const { machine, state } = this;
    if (session === OPEN_SESSION) {
      const opened = `${this.applied}.${offset}`;
      state.clients.open(opened, 0);
      return { type: "opened", session: opened };
    }
    if (session !== "") {
      const check = state.clients.admit(session, 0, sequence);
      if (check.type === "repeated") return check.results?.[0] ?? { type: "sessionLost" };
      if (check.type !== "next") return { type: "sessionLost" };
    }
    const at = { index: this.applied, timeMs: state.timeMs, term, version: state.settings.version };
    const begun =
      machine.applyInSlices === undefined
        ? synchronous(machine.apply(command, at), machine, "apply")
        : machine.applyInSlices(command, at);
    return begun instanceof Slices ? begun : this.record(item, begun);
  }

  private record({ session, sequence }: Item, result: R): Outcome<R> {
    const outcome = { type: "executed", result } as const;
    // Keep only this result. A client sends its next command only after it has received the previous result.
    if (session !== "") this.state.clients.record(session, sequence, sequence - 1, [outcome]);
    return outcome;
  }

  /**
   * Returns the sequence number of the last executed batch from node `client`, or 0 if there is none. Only batches from
   * the given `incarnation` count. A node begins a new incarnation at each start.
   */
  lastOf(client: NodeId, incarnation: number): number {
    return this.state.nodes.lastOf(client, incarnation);
  }

  /** Returns the incarnation of a node's session, or -1 if it has none. */
  incarnationOf(client: NodeId): number {
    return this.state.nodes.incarnationOf(client);
  }

  /**
   * Returns the stored outcomes of an executed batch. They are kept only until the node that sent the batch has
   * acknowledged them.
   */
  outcomesOf(client: NodeId, incarnation: number, sequence: number): readonly Outcome<R>[] | undefined {
    const check = this.state.nodes.admit(client, incarnation, sequence);
    return check.type === "repeated" ? (check.results ?? []) : undefined;
  }

  // Snapshots.

  /** Opens a snapshot of the current state. */
  snapshot(omitted: Omitted = 0): StateSource {
    return this.open(this.state.write(this.outcome), omitted);
  }

  private open(head: Uint8Array, omitted: Omitted, onLost?: OnLost): StateSource {
    invariant(!this.isUnfinished, "replica-S19: a snapshot contains whole entries");
    // Take the machine's snapshot first, because doing so may append and release values.
    const rows = this.machine.snapshot();
    const { values } = this.machine;
    const source = new StateSource(values && new ValueSource(values, omitted, onLost), head, rows);
    this.replaced = this.replaced.filter(({ isDropped }) => !isDropped);
    if (values && omitted === "stored") {
      source.forCheckpoint(values, [...this.replaced], this.hasOrphans ? this.disk : undefined);
    }
    return source;
  }

  /** The log's time: the latest timestamp of any applied batch. */
  get timeMs(): number {
    return this.state.timeMs;
  }

  /**
   * Opens a snapshot from which a new cluster can start. A replica remembers the last batch from each node, in order to
   * skip duplicates. The snapshot leaves that out, because no node has sent a batch in the new cluster yet.
   */
  snapshotForOthers(onLost: OnLost): StateSource {
    const { state, outcome } = this;
    return this.open(state.write(outcome, new Sessions(Infinity)), 0, onLost);
  }

  /** Begins to build a state from a snapshot. `isOwn` is true for this member's own checkpoint. */
  receive(isOwn: boolean = false): StateSink<R> {
    const machine = this.machine.receive(isOwn);
    machine.values?.attach(this.disk);
    return new StateSink(new ReplicatedState(this.sessions, this.supported), machine, this.outcome);
  }

  /**
   * Gives up a snapshot of which the disk has lost a piece. Its values stay on the disk like those of a replaced state.
   */
  abandon({ machine }: StateSink<R>): void {
    if (machine.values?.file !== undefined) this.replaced.push(machine.values);
    machine.discard?.();
  }

  /** Continues after a recovered snapshot at `index`, although its state is lost. Call this only before the start. */
  lose(index: Index): void {
    this.applied = index;
    this.isLost = true;
    this.stop = { type: "discarded", reason: "the state on its disk is damaged" };
  }

  /**
   * Replaces the current state with a completely received snapshot at `index`. An unfinished command is abandoned with
   * the old state, and later entries stay queued.
   */
  install(index: Index, { state, machine }: StateSink<R>): void {
    if (this.machine.values?.file !== undefined) this.replaced.push(this.machine.values);
    this.running = undefined;
    this.machine.install(machine);
    invariant(this.machine.values === machine.values, "a state is installed with its values");
    this.state = state;
    this.committed = this.committed.slice(this.done + index - this.applied);
    this.queuedBytes = bytesOf(this.committed);
    this.done = 0;
    this.applied = index;
    this.isLost = false;
    if (this.stop?.type === "discarded") this.stop = undefined;
    this.digests?.clear();
  }
}

function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, { data }) => sum + data.length, 0);
}
