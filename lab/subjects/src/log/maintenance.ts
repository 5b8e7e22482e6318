/**
 * Stands in for the layer above a log, in runs that simulate a log without a replica. It compacts the log, so that a
 * run's memory is bounded, and delivers snapshots to lagging members (log-D7 and log-D8 in
 * protocols/consensus/PROTOCOL.md). There is no state machine, so a snapshot consists only of its metadata, and it
 * bypasses the simulated network.
 */

import type { LogOutput, LogVocabulary, OrderedLog, SnapshotMeta } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";
import type { RunView } from "@quorate/lab";

type Wanted = Extract<LogOutput, { readonly type: "snapshotWanted" }>;

/** Timeout for the installation of a snapshot. */
const DEADLINE_MS = 1_000;

interface Transfer {
  /** The node that requested the snapshot. */
  readonly by: NodeId;
  readonly until: number;
}

export class LogMaintenance<W extends LogVocabulary, P extends OrderedLog<W>> {
  private readonly simulation: RunView<W, P>;
  private readonly keepEntries: number;
  /** Snapshots in transfer, by their receiver. */
  private readonly transfers: Map<NodeId, Transfer> = new Map();

  /**
   * @param keepEntries - Number of committed entries that a log keeps; it is compacted when it has
   * twice as many.
   */
  constructor(simulation: RunView<W, P>, keepEntries: number) {
    this.simulation = simulation;
    this.keepEntries = keepEntries;
  }

  /**
   * Compacts a node's log if it has grown long, and returns the records that replace everything that the node has
   * persisted.
   * @param base - The index up to which the log has already been compacted.
   */
  checkpoint(process: P, base: number): readonly W["Record"][] | undefined {
    if (this.transfers.size > 0) this.expireTransfers();
    const { commitIndex } = process;
    if (commitIndex - base < 2 * this.keepEntries) return undefined;
    const meta = process.snapshotMeta(commitIndex);
    process.compact(meta, 0, commitIndex - this.keepEntries);
    return process.image(meta);
  }

  onOutput(node: NodeId, output: LogOutput): void {
    if (output.type === "snapshotWanted") this.transferSnapshot(node, output);
    if (output.type === "installed") this.onInstalled(node, output.meta);
  }

  /** Delivers a snapshot from the first of `sources` that is running and recent enough. */
  private transferSnapshot(by: NodeId, { to, atLeast, sources }: Wanted): void {
    for (const source of sources) {
      const process = this.simulation.process(source);
      if (process === undefined || process.commitIndex < atLeast) continue;
      const meta = process.snapshotMeta(process.commitIndex);
      this.simulation.request(to, { type: "install", meta, senderTerm: process.term });
      break;
    }
    this.transfers.set(to, { by, until: this.simulation.now + DEADLINE_MS });
  }

  /** Tells the node that requested a snapshot that it is now on the receiver's disk. */
  private onInstalled(to: NodeId, { index }: SnapshotMeta): void {
    const transfer = this.transfers.get(to);
    if (transfer === undefined) return;
    this.transfers.delete(to);
    this.simulation.request(transfer.by, { type: "snapshotSent", to, index });
  }

  /**
   * Reports snapshot transfers that have timed out as failed. Such a snapshot was lost in a crash or is outdated. The
   * node that asked for it asks again if necessary.
   */
  private expireTransfers(): void {
    for (const [to, { by, until }] of this.transfers) {
      if (until > this.simulation.now) continue;
      this.transfers.delete(to);
      this.simulation.request(by, { type: "snapshotFailed", to });
    }
  }
}
