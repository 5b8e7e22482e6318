/**
 * The part of the replicated state that lives outside the state machine: sessions, the cluster's clock and settings,
 * and the seal that ends the log. In a snapshot, it is the single piece between the large values and the state
 * machine's pieces.
 */

import { bytes, type Codec, int, MalformedInput, option, Reader, struct, text, uint, Writer } from "@quorate/kernel";

import type { ValueDisk } from "../values/value-disk.ts";
import { isValuePiece, ValueSink, type ValueSource } from "../values/value-pieces.ts";
import type { Values } from "../values/values.ts";
import { type ClusterSettings, clusterSettingsCodec, FIRST_SETTINGS, laterVersionText } from "./cluster-settings.ts";
import type { Outcome, Seal } from "./messages.ts";
import { Sessions } from "./sessions.ts";
import type { SnapshotSink, SnapshotSource } from "./state-machine.ts";
import { transferChecksum } from "./transfer-checksum.ts";

const sealCodec: Codec<Seal | undefined> = option(struct<Seal>({ index: uint, data: bytes }));

export class ReplicatedState<Result> {
  /**
   * One session for each node that has ever sent a batch of commands. It ensures that each batch is executed only once.
   */
  readonly nodes: Sessions<Outcome<Result>> = new Sessions(Infinity);
  /** Sessions opened by clients. */
  readonly clients: Sessions<Outcome<Result>>;
  /** The log's time: the latest timestamp of any applied batch. */
  timeMs = 0;
  seal: Seal | undefined;
  settings: ClusterSettings = FIRST_SETTINGS;
  /** The latest cluster version that this release supports. */
  readonly supported: number;

  /** @param sessions - Maximum number of client sessions. */
  constructor(sessions: number, supported: number) {
    this.supported = supported;
    this.clients = new Sessions(sessions);
  }

  /**
   * Encodes this state as one snapshot piece.
   * @param nodes - Node sessions to write in place of {@link nodes}.
   */
  write(outcome: Codec<Outcome<Result>>, nodes: Sessions<Outcome<Result>> = this.nodes): Uint8Array {
    const writer = new Writer();
    int.write(writer, this.timeMs);
    sealCodec.write(writer, this.seal);
    nodes.write(writer, outcome);
    this.clients.write(writer, outcome);
    if (this.settings !== FIRST_SETTINGS) clusterSettingsCodec.write(writer, this.settings);
    return writer.finish();
  }

  /** @throws MalformedInput for bytes that `write` did not produce. */
  read(data: Uint8Array, outcome: Codec<Outcome<Result>>): void {
    const reader = new Reader(data);
    this.timeMs = int.read(reader);
    this.seal = sealCodec.read(reader);
    this.nodes.read(reader, outcome);
    this.clients.read(reader, outcome);
    if (reader.left > 0) this.settings = Object.freeze(clusterSettingsCodec.read(reader));
    const { version } = this.settings;
    if (version > this.supported) throw new MalformedInput(laterVersionText(version, this.supported));
    if (reader.left > 0) throw new MalformedInput("the first piece of a snapshot has extra bytes");
  }
}

/** Reads a snapshot of a replica, piece by piece. */
export class StateSource implements SnapshotSource {
  /** Bytes read so far. */
  length = 0;
  /** Whether this snapshot is a checkpoint that is complete on the disk. */
  isStored = false;
  /**
   * Set only if this snapshot is a checkpoint. It names the large values that `completed` may delete. These are the
   * ones that the current state released before the checkpoint began (`generation`), and all values of earlier states
   * that a snapshot has `replaced`. If `disk` is set, so are its files that no state has opened.
   */
  private kept:
    | { values: Values; generation: number; replaced: readonly Values[]; disk?: ValueDisk | undefined }
    | undefined;
  private values: ValueSource | undefined;
  private head: Uint8Array | undefined;
  private machine: SnapshotSource | undefined;

  constructor(values: ValueSource | undefined, head: Uint8Array, machine: SnapshotSource) {
    this.values = values;
    this.head = head;
    this.machine = machine;
  }

  /** Marks this snapshot as a checkpoint, so that `completed` can free the values that it no longer needs. */
  forCheckpoint(values: Values, replaced: readonly Values[], disk?: ValueDisk): void {
    this.kept = { values, generation: this.values!.generation, replaced, disk };
  }

  /** Whether {@link next} may be called. The first piece does not have to wait for the state machine. */
  get isReady(): boolean {
    return this.head !== undefined || this.machine?.isReady !== false;
  }

  /**
   * Whether the snapshot is ready to be written: the state machine has prepared it, and the large values that it refers
   * to are on disk. If not, the caller should ask again later.
   */
  sync(): boolean {
    return (this.values?.sync() ?? true) && this.machine?.isReady !== false;
  }

  /**
   * Called when the checkpoint is complete. Frees the large values that went out of use before the checkpoint began,
   * because no restart needs them any more.
   */
  completed(): void {
    const { kept } = this;
    this.kept = undefined;
    this.isStored = true;
    kept?.values.onCheckpoint(kept.generation);
    for (const values of kept?.replaced ?? []) values.drop();
    kept?.disk?.removeOthers();
  }

  next(): Uint8Array | undefined {
    const piece = this.values?.next() ?? this.head ?? this.machine?.next();
    if (piece === this.head) [this.values, this.head] = [undefined, undefined];
    this.length += piece?.length ?? 0;
    return piece;
  }

  close(): void {
    this.values?.close();
    this.machine?.close();
    // Drop the references to the old state, so that its memory can be freed. This object itself stays alive until the
    // next checkpoint, because the replica still reads its `length`.
    this.values = undefined;
    this.machine = undefined;
    this.head = undefined;
  }
}

/** Builds the state of a replica from the pieces of a snapshot, without changing the current state. */
export class StateSink<Result> {
  /** The number of bytes written so far, and their `transferChecksum`. */
  length = 0;
  checksum = 0;
  readonly state: ReplicatedState<Result>;
  readonly machine: SnapshotSink;
  private readonly outcome: Codec<Outcome<Result>>;
  private readonly valueSink: ValueSink | undefined;
  private hasHead = false;

  constructor(state: ReplicatedState<Result>, machine: SnapshotSink, outcome: Codec<Outcome<Result>>) {
    this.state = state;
    this.machine = machine;
    this.outcome = outcome;
    this.valueSink = machine.values && new ValueSink(machine.values);
  }

  get values(): Values | undefined {
    return this.machine.values;
  }

  /**
   * Whether the transfer of this snapshot can be resumed after a restart has interrupted it. It cannot if it has large
   * values in a separate file. The node has then persisted only their locations, so the recovered pieces differ from
   * the bytes that were sent.
   */
  get isResumable(): boolean {
    return this.valueSink?.refersToFile !== true;
  }

  /**
   * Adds a snapshot piece to the state, and returns the bytes that the node should persist for it. Large values go to a
   * separate file, so for them the result holds only their location.
   * @param isOwn - Whether the piece was recovered from this node's own disk.
   * @throws MalformedInput for bytes that no snapshot contains.
   */
  write(piece: Uint8Array, isOwn: boolean = false): Uint8Array {
    this.length += piece.length;
    this.checksum = transferChecksum(piece, this.checksum);
    if (this.hasHead) this.machine.write(piece);
    else if (this.valueSink && isValuePiece(piece)) return this.valueSink.write(piece, isOwn);
    else {
      this.valueSink?.finish();
      this.state.read(piece, this.outcome);
      this.hasHead = true;
    }
    return piece;
  }

  /** @throws MalformedInput if pieces are missing. */
  finish(): void {
    if (!this.hasHead) throw new MalformedInput("the snapshot has no pieces");
    this.machine.finish?.();
  }

  /** Releases a state that will never be installed. */
  discard(): void {
    this.values?.drop();
    this.machine.discard?.();
  }
}

export function outcomeCodec<Result>(result: Codec<Result>): Codec<Outcome<Result>> {
  return {
    write(writer: Writer, value: Outcome<Result>): void {
      writer.byte(value.type === "executed" ? 0 : value.type === "opened" ? 1 : 2);
      if (value.type === "executed") result.write(writer, value.result);
      else if (value.type === "opened") text.write(writer, value.session);
    },
    read(reader: Reader): Outcome<Result> {
      const tag = reader.byte();
      if (tag === 0) return { type: "executed", result: result.read(reader) };
      if (tag === 1) return { type: "opened", session: text.read(reader) };
      if (tag === 2) return { type: "sessionLost" };
      throw new MalformedInput("unknown outcome");
    },
  };
}
