/**
 * Connects an application's asynchronous machine to the replica, whose steps must be synchronous (kernel K1).
 *
 * To the replica, the applier is a state machine that merely counts commands: it puts each one into a queue, and its
 * result is the command's position. Reads, digests, snapshots and restores join the same queue, which {@link Jobs}
 * works through outside the replica's steps. So every job sees exactly the commands that were committed before it, and
 * never half of one, and heartbeats go on however long a job takes. When the queue is full, the replica holds further
 * entries back (replica-S23).
 */

import { QuorateError } from "@quorate/calls";
import type { Applied, ExternalState, PendingDigest, SnapshotSink, StateMachine } from "@quorate/consensus";
import { type Codec, crc32c, decode, invariant, messageOf, uint } from "@quorate/kernel";

import { type ResultReceiver, type CommandJob, isThenable, Jobs } from "./jobs.ts";
import { jsonCommands } from "./json-commands.ts";
import {
  checkedChunk,
  checkedSnapshot,
  checkMachine,
  type Chunks,
  type CommandCodec,
  type Machine,
  positionOf,
  Refusal,
  type SomeMachine,
} from "./machine.ts";
import { commandCodec, type Header, IncomingSnapshot, OutgoingSnapshot } from "./snapshots.ts";
import { ChunkReader, ChunkWriter, type SizedSpool, type Spool, Spools } from "./spool.ts";

export interface ApplierListener {
  onApplied(command: unknown, result: unknown, position: number): void;
  onRestored(position: number): void;
  /** Called when the machine has failed, which also stops the applier. */
  onFailure(error: Error): void;
}

export class Applier<M extends SomeMachine = SomeMachine> implements StateMachine<number>, ExternalState {
  readonly results: Codec<number> = uint;
  readonly external: ExternalState = this;
  readonly machine: M;
  readonly codec: CommandCodec<unknown>;
  readonly version: number;
  readonly jobs: Jobs = new Jobs(this);
  readonly spools: Spools;
  listener: ApplierListener | undefined;
  /** Position of the last command that is reflected in the application's state. */
  position = 0;
  /** Position of the last command that the replica has handed over, and the version of `apply` for it. */
  committed = 0;
  private committedVersion = 1;
  /**
   * A stored state gets a checkpoint at its first start, because its machine may report position 0 although it holds
   * data that is in no log. Another member's snapshot is followed by a checkpoint too, so that a restart need not
   * restore it again.
   */
  wantsCheckpoint: boolean;
  snapshotBytes = 0;
  isTakingSnapshot = false;

  /** `machine` without its command type. Commands are type-checked where they enter, in `execute`. */
  private readonly untyped: Machine<unknown, unknown>;
  /** The position that the machine reported from its own disk at startup, or 0 once that state is being replaced. */
  private storedPosition = 0;
  private lastCommand: CommandJob | undefined;
  /** The snapshot that is waiting to be loaded into the application's state machine, if any. */
  private nextRestore: ({ readonly spool: Spool } & Pick<Header, "position" | "commands">) | undefined;
  /** How many snapshots are queued or running, during which no command is applied. */
  private pauses = 0;
  private failure: Error | undefined;

  /** @throws TypeError if the machine lacks a method. */
  constructor(machine: M, newSpool: () => Spool) {
    checkMachine(machine);
    this.machine = machine;
    this.untyped = machine;
    this.codec = machine.codec ?? jsonCommands;
    this.version = machine.version ?? 1;
    this.spools = new Spools(newSpool);
    this.wantsCheckpoint = this.isStored;
    if (this.isStored) this.jobs.add({ type: "task", run: () => this.readPosition() });
  }

  // The state machine, as the replica sees it.

  get isBusy(): boolean {
    return this.jobs.isFull;
  }

  get isStored(): boolean {
    return this.machine.position !== undefined;
  }

  get isAhead(): boolean {
    return this.committed < this.storedPosition;
  }

  get pausesForSnapshots(): boolean {
    return this.machine.hasIsolatedSnapshots !== true;
  }

  get isPaused(): boolean {
    return this.pauses > 0;
  }

  get progress(): number | undefined {
    return this.jobs.progress;
  }

  apply(bytes: Uint8Array, at?: Applied): number {
    const version = at?.version ?? 1;
    const position = ++this.committed;
    this.committedVersion = version;
    if (position <= this.storedPosition) return position;
    this.lastCommand = { type: "command", position, version, bytes, caller: undefined };
    this.jobs.add(this.lastCommand);
    return position;
  }

  snapshot(): OutgoingSnapshot {
    const { committed, committedVersion: version } = this;
    const snapshot = new OutgoingSnapshot();
    const header = { committed, position: 0, version, commands: 0 };
    const pause = Number(this.pausesForSnapshots);
    this.pauses += pause;
    this.jobs.add({
      type: "task",
      run: () => {
        this.isTakingSnapshot = true;
        return this.takeSnapshot(snapshot, header).finally(() => {
          this.isTakingSnapshot = false;
          this.pauses -= pause;
        });
      },
    });
    return snapshot;
  }

  /**
   * The machine's position counts only against this member's own checkpoint, which was taken of that machine. Another
   * member's snapshot is always restored, because the machine may hold the data of another cluster, or a wrong state.
   */
  receive(isOwn: boolean = false): SnapshotSink {
    return new IncomingSnapshot(isOwn, ({ position, commands }) => {
      // A checkpoint at position 0 may hold data, which a machine at position 0 may have lost.
      const isContained = isOwn && this.storedPosition > 0 && position + commands <= this.storedPosition;
      return isContained ? undefined : this.spools.open();
    });
  }

  install(sink: SnapshotSink): void {
    // The cast is safe because `receive` created the sink, and its `finish` has checked that there is a header.
    const { header, spool, length, isOwn } = sink as IncomingSnapshot;
    const { committed, position, version, commands } = header!;
    this.committed = committed;
    this.committedVersion = version;
    this.lastCommand = undefined;
    this.snapshotBytes = length;
    this.wantsCheckpoint = !isOwn;
    if (spool !== undefined) this.replaceState({ spool, position, commands });
  }

  /** The replica asks {@link beginDigest} instead, because only the machine can look into its state. */
  digest(): number {
    return this.committed;
  }

  beginDigest(): PendingDigest | undefined {
    if (this.machine.digest === undefined) return undefined;
    const { committed, committedVersion } = this;
    const pending: { value: number | undefined } = { value: undefined };
    const run = async (): Promise<void> => {
      // The machine may be ahead of the log, after a restart or a snapshot.
      if (this.position !== committed) return;
      const digest: unknown = await this.untyped.digest!(committedVersion);
      if (typeof digest !== "number" && typeof digest !== "string") {
        throw new TypeError(
          `digest() returned a value of the type ${typeof digest}, but must return a number or a string`,
        );
      }
      pending.value = crc32c(new TextEncoder().encode(String(digest)));
    };
    this.jobs.add({ type: "query", run });
    return pending;
  }

  // The interface for the running replica.

  /**
   * Arranges for `caller` to get the result of the command that was queued last. That is the caller's own command,
   * because the replica answers each command before it hands over the next (replica-S13). Returns false if there will
   * be no result, because the application receives the command only as part of a snapshot.
   */
  claim(position: number, caller: ResultReceiver): boolean {
    if (position <= this.storedPosition) {
      // The failure closes the replica, which then rejects the call with the reason.
      this.failAsForeign(position - 1);
      return true;
    }
    if (this.lastCommand?.position !== position) return false;
    this.lastCommand.caller = caller;
    return true;
  }

  /**
   * Call this once the replica has delivered every command that was committed before this process started. It checks
   * that the application's own disk is not ahead of the log.
   */
  onCaughtUp(): void {
    if (this.isAhead) this.failAsForeign(this.committed);
  }

  /** Resolves when the jobs so far are done. @throws Error if the machine has failed. */
  async drained(): Promise<void> {
    await this.jobs.drained();
    if (this.failure !== undefined) throw this.failure;
  }

  // The jobs.

  private async readPosition(): Promise<void> {
    const position = await positionOf(this.machine);
    this.position = position;
    this.storedPosition = position;
  }

  applyCommand(job: CommandJob): Promise<void> | undefined {
    if (job.position <= this.position) {
      job.caller?.reject(resultLost());
      return undefined;
    }
    invariant(job.position === this.position + 1, "the machine gets every command, or a snapshot that contains it");
    const command = this.codec.decode(job.bytes);
    let result: unknown;
    try {
      result = this.untyped.apply(command, job.position, job.version);
    } catch (error) {
      this.onThrown(job, error);
      return undefined;
    }
    if (!isThenable(result)) {
      this.onResult(job, command, result);
      return undefined;
    }
    return Promise.resolve(result).then(
      (value) => this.onResult(job, command, value),
      (error: unknown) => this.onThrown(job, error),
    );
  }

  private onResult({ position, caller }: CommandJob, command: unknown, result: unknown): void {
    this.position = position;
    caller?.resolve(result);
    this.listener?.onApplied(command, result, position);
  }

  private onThrown({ position, caller }: CommandJob, error: unknown): void {
    if (!(error instanceof Refusal)) throw error;
    this.position = position;
    caller?.reject(error);
  }

  private async takeSnapshot(snapshot: OutgoingSnapshot, header: Header): Promise<void> {
    if (snapshot.isClosed) return;
    const { position, jobs } = this;
    const copied = this.copy(await this.untyped.snapshot(), snapshot).then((spool) => {
      if (snapshot.isClosed || jobs.isStopped) return spool.close();
      this.snapshotBytes = spool.length;
      return snapshot.complete({ ...header, position }, spool);
    });
    const tracked = jobs.track(copied, " in a snapshot");
    if (this.pausesForSnapshots) await tracked;
  }

  private async copy(chunks: Chunks, snapshot: OutgoingSnapshot): Promise<SizedSpool> {
    const spool = this.spools.open();
    const writer = new ChunkWriter(spool);
    for await (const chunk of checkedSnapshot(chunks)) {
      if (snapshot.isClosed || this.jobs.isStopped) break;
      writer.write(checkedChunk(chunk));
      await this.jobs.step(this.pausesForSnapshots);
    }
    writer.end();
    return spool;
  }

  private replaceState(next: NonNullable<Applier["nextRestore"]>): void {
    this.storedPosition = 0;
    // If snapshots arrive faster than the application can restore them, the newest replaces the one that is waiting, so
    // that they do not pile up.
    if (this.nextRestore === undefined) this.jobs.add({ type: "task", run: () => this.restore() });
    this.nextRestore?.spool.close();
    this.nextRestore = next;
  }

  private async restore(): Promise<void> {
    const { spool, position, commands: length } = this.nextRestore!;
    this.nextRestore = undefined;
    const reader = new ChunkReader(spool);
    const commands = Array.from({ length }, () => decode(commandCodec, reader.next()!));
    await this.untyped.restore(this.chunksOf(reader), position);
    spool.close();
    // A backup that another program has exported may contain a position of its own. After a restart, the member would
    // skip all commands up to that position.
    const reported = await positionOf(this.machine);
    if (reported > position) {
      throw new Error(
        `position() returned ${reported} after restoring a state at position ${position}: let restore() store the position in its second argument`,
      );
    }
    this.position = position;
    this.listener?.onRestored(position);
    for (const { version, bytes } of commands) {
      if (this.jobs.isStopped) return;
      await this.applyCommand({ type: "command", position: this.position + 1, version, bytes, caller: undefined });
      await this.jobs.step();
    }
  }

  private async *chunksOf(reader: ChunkReader): AsyncGenerator<Uint8Array> {
    for (let chunk = reader.next(); chunk !== undefined; chunk = reader.next()) {
      yield chunk;
      await this.jobs.step();
    }
  }

  // Failures.

  /**
   * Fails because the application's stored state belongs to another cluster. If we went on, this cluster's next
   * commands would look already applied, and would be skipped silently.
   */
  private failAsForeign(committed: number): void {
    const reason = `it has stored position ${this.storedPosition}, but the cluster had only ${committed} commands, so its data belongs to another cluster: bring back the data directories that go with it, or keep the machine's data elsewhere and start with an empty machine`;
    this.fail(new Error(reason), "");
  }

  fail(cause: unknown, where: string): void {
    if (this.failure !== undefined) return;
    const reason = messageOf(cause);
    this.failure = new Error(`the state machine has failed${where}: ${reason}`, { cause });
    this.jobs.isStopped = true;
    this.listener?.onFailure(this.failure);
  }
}

export function resultLost(): QuorateError {
  const reason = "this member has caught up from a snapshot, which does not contain the results of commands";
  return new QuorateError("unavailable", reason, "unknown");
}
