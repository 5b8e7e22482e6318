/**
 * While a long command runs in slices, later commands queue up behind it. This passes them to the state machine's
 * preview, which may know their results early. The preview gets exactly the commands that will be executed, in order
 * (replica-S24).
 */

import type { Entry, Index } from "../log/entry.ts";
import { type Batch, OPEN_SESSION, readBatch, WITHDRAWN } from "./batch.ts";
import type { Outcome } from "./messages.ts";
import type { Sessions } from "./sessions.ts";
import type { Preview } from "./state-machine.ts";

/** Receives the outcome of the command at `offset` of a batch. */
export type OnOutcome<R> = (batch: Batch, offset: number, outcome: Outcome<R>) => void;

export class Lookahead<R> {
  /** The last entry that was examined. */
  index: Index;
  /**
   * Predicts the results of queued commands. At the first entry or command whose effect is uncertain, it is set to
   * undefined and the predictions end.
   */
  private preview: Preview<R> | undefined;
  private readonly nodes: Sessions<never>;

  /**
   * @param nodes - A copy of the table that detects duplicate batches from each node, as it was before the entry at
   *   `index`.
   */
  constructor(preview: Preview<R>, nodes: Sessions<never>, index: Index) {
    this.preview = preview;
    this.nodes = nodes;
    this.index = index;
  }

  /** Examines the entry after {@link index}. */
  onEntry({ kind, data }: Entry, onOutcome: OnOutcome<R>): void {
    this.index++;
    const batch = kind === "command" ? readBatch(data) : undefined;
    if (batch === undefined) {
      if (kind === "command" || kind === "seal") this.preview = undefined;
    } else if (this.nodes.admitBatch(batch) === "next") this.onBatch(batch, 0, onOutcome);
  }

  /**
   * Predicts the results of a batch's commands, starting at offset `first`. The batch must be one that will be
   * executed, not a duplicate.
   */
  onBatch(batch: Batch, first: number, onOutcome: OnOutcome<R>): void {
    for (let offset = first; offset < batch.items.length; offset++) {
      const { session, command } = batch.items[offset]!;
      if (session === OPEN_SESSION || session === WITHDRAWN.session) continue;
      // Stop previewing, because a command in a client session may be a retry that will not be executed.
      if (session !== "") this.preview = undefined;
      const result = this.preview?.next(command);
      if (result !== undefined) onOutcome(batch, offset, { type: "executed", result });
    }
    this.nodes.record(batch.client, batch.sequence, batch.acknowledged, []);
  }
}
