/**
 * Lets a group begin with a state that the application supplies when its node starts, such as a backup under `open`.
 *
 * The log gets the same records that `quorate restore` writes, and the admission process compares the same origin
 * (admission-A1). Only the time differs: the records are written after the founders have agreed, and just before the
 * group starts. So a member that was given the wrong backup has stored nothing of it, and can start again with the
 * right one.
 */

import { type EngineName, foundingRecords, Values } from "@quorate/consensus";
import type { AdmittedGroup, ClusterIdentity, Origin } from "@quorate/consensus/admission";
import { encode, type NodeId, type Reader } from "@quorate/kernel";

import type { SharedLog } from "../driver.ts";
import { HostError } from "../errors.ts";
import type { Hosted } from "../hosted-process.ts";
import { groupRecordCodec, isPiece } from "./records.ts";

export interface InitialState {
  /** Identifies the state and the engine. Founders with different origins found no cluster. */
  readonly origin: Origin;
  readonly engine: EngineName;
  /** A replica's snapshot without large values. The pieces are read at most once. */
  readonly pieces: Iterable<Uint8Array>;
  /** Frees the pieces. */
  close(): void;
}

/** Reads and checks a group's initial state, or resolves to undefined if a new group should begin empty. */
export type LoadInitialState = () => Promise<InitialState | undefined>;

interface Dependencies {
  readonly log: Pick<SharedLog, "append" | "flush">;
  readonly clusterIdentity: () => ClusterIdentity | undefined;
  readonly onFatal: (error: unknown) => void;
}

/** After this many pieces, the writer waits for the disk, so that a large state does not pile up in memory. */
const PIECES_PER_SYNC = 16;

/** Wraps a group's process, and delays its start on a founder's disk until the initial state is durable. */
export class FoundingGroup implements Hosted {
  private readonly id: number;
  private readonly hosted: Hosted;
  private readonly load: LoadInitialState;
  private readonly node: Dependencies;
  private state: InitialState | undefined;
  /**
   * Whether the group's log had nothing to continue from at the start. Pieces alone do not count, because they are what
   * remains if a member is killed while it stores its initial state.
   */
  private isEmpty = true;
  private isStopped = false;
  /** The position in the log for which the writer is waiting, and the function that ends the wait. */
  private awaited: { readonly logPosition: number; readonly wake: () => void } | undefined;

  constructor(id: number, hosted: Hosted, load: LoadInitialState, node: Dependencies) {
    this.id = id;
    this.hosted = hosted;
    this.load = load;
    this.node = node;
  }

  recover(record: Uint8Array): void {
    this.isEmpty &&= isPiece(record);
    this.hosted.recover(record);
  }

  /**
   * Loads the initial state if the log is empty, and resolves to its origin. The node calls this after it has read its
   * log, and before it starts the admission process.
   */
  async prepare(): Promise<Origin | undefined> {
    if (this.isEmpty) this.state = await this.load();
    return this.state?.origin;
  }

  defer(): void {
    this.hosted.defer();
  }

  start(diskId?: NodeId, admitted?: AdmittedGroup): void {
    const { origin } = this.node.clusterIdentity()!;
    const start = (): void => {
      this.state?.close();
      this.hosted.start(diskId, admitted);
    };
    // Only a founder's disk has initial members. A disk that joins later gets another member's snapshot instead.
    if (!this.isEmpty || origin.state === "" || admitted?.initial === undefined) return start();
    this.store(origin, admitted.initial.voters).then(start).catch(this.node.onFatal);
  }

  onDurable(logPosition: number): void {
    if (this.awaited !== undefined && logPosition >= this.awaited.logPosition) this.awaited.wake();
    this.hosted.onDurable(logPosition);
  }

  accept(from: NodeId, reader: Reader): void {
    this.hosted.accept(from, reader);
  }

  unreachable(peer: NodeId): void {
    this.hosted.unreachable(peer);
  }

  stop(): void {
    this.isStopped = true;
    this.hosted.stop();
  }

  close(): Promise<void> {
    return this.hosted.close();
  }

  /**
   * Appends the initial state to the log, and passes each record to the process as a restart would.
   * @throws HostError if the member was restarted with another state than the one on which the founders have agreed.
   */
  private async store(agreed: Origin, voters: readonly NodeId[]): Promise<void> {
    const { state, id, node } = this;
    if (state?.origin.state !== agreed.state || state.origin.settings !== agreed.settings) {
      const reason = `this member has founded its cluster on a backup, but stopped before it had stored that backup. Open it again with the same \`restoreFrom\`, and with ${agreed.settings}`;
      throw new HostError({ code: "unusableData", reason });
    }
    const group = { index: 1, term: 1, engine: state.engine, voters };
    let count = 0;
    for await (const record of foundingRecords(group, state.pieces, new Values())) {
      if (this.isStopped) return;
      const bytes = encode(groupRecordCodec, record);
      const logPosition = node.log.append(id, bytes);
      // The last record makes the machine load the state. That record must be durable first, or a crash could leave a
      // machine with data beside an empty log, which `open` refuses.
      if (record.type !== "piece" || ++count % PIECES_PER_SYNC === 0) await this.durable(logPosition);
      this.hosted.recover(bytes);
    }
  }

  /** Resolves when the log is durable up to `logPosition`. If the log fails or closes first, it never resolves. */
  private async durable(logPosition: number): Promise<void> {
    await new Promise<void>((wake) => {
      this.awaited = { logPosition, wake };
      this.node.log.flush();
    });
    this.awaited = undefined;
  }
}
