/**
 * Passes the committed commands behind a command in slices to the state machine's preview: exactly those that will be
 * executed, in their order (replica-S24).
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
  /** Undefined from the first entry or command with an uncertain effect on. */
  private preview: Preview<R> | undefined;
  private readonly nodes: Sessions<never>;

  /** @param nodes - A copy of the sessions of the nodes, before the entry at `index`. */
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

  /** Examines the commands of an admitted batch from `first` on. */
  onBatch(batch: Batch, first: number, onOutcome: OnOutcome<R>): void {
    for (let offset = first; offset < batch.items.length; offset++) {
      const { session, command } = batch.items[offset]!;
      if (session === OPEN_SESSION || session === WITHDRAWN.session) continue;
      // The command of a client's session may be a repeated one.
      if (session !== "") this.preview = undefined;
      const result = this.preview?.next(command);
      if (result !== undefined) onOutcome(batch, offset, { type: "executed", result });
    }
    this.nodes.record(batch.client, batch.sequence, batch.acknowledged, []);
  }
}
