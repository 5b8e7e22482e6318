/**
 * A replicated JSON value. Its log has the changes that commands have made, not the commands (passive replication), so
 * no code of the application runs when the log is read again, and new code cannot alter history.
 *
 * Changes are accepted only for the revision from which they were computed. Nodes that have lost such a race take turns:
 * otherwise the leader, which applies each entry first, would always win.
 */

import type { Applied, SnapshotSink, SnapshotSource, StateMachine } from "@quorate/consensus";
import { bool, type Codec, crc32c, invariant } from "@quorate/kernel";

import { JsonSink, JsonSource } from "./json-snapshot.ts";
import { applyChanges, type Change } from "./json.ts";

/** The value that changes apply to. */
export interface Root {
  /** Of the format of the state; 0 before the first command. */
  version: number;
  state?: unknown;
}

/** A command of the log, as JSON. */
export type Proposal = readonly [
  node: string,
  revision: number,
  changes: readonly (readonly Change[])[],
];

interface Stored {
  readonly root: Root;
  /** Number of accepted proposals. */
  revision: number;
  /** Nodes with a rejected proposal. Only that of the first is accepted. */
  readonly waiting: string[];
  /** When the turn of the first began, in the time of the log. */
  turnMs: number;
}

/** Time after which a node loses its turn: it may have failed. */
export const TURN_MS = 1000;

export class JsonMachine implements StateMachine<boolean> {
  /** Whether a proposal was accepted. */
  readonly results: Codec<boolean> = bool;
  stored: Stored = { root: { version: 0 }, revision: 0, waiting: [], turnMs: 0 };

  apply(command: Uint8Array, { timeMs }: Pick<Applied, "timeMs">): boolean {
    const { stored } = this;
    // Only `Proposer` submits commands.
    const proposal = JSON.parse(Buffer.from(command).toString()) as Proposal;
    invariant(Array.isArray(proposal[2]), "the log of a replicated machine has the current format");
    const [node, revision, changes] = proposal;
    const isOverdue = stored.waiting[0] !== node && timeMs - stored.turnMs >= TURN_MS;
    if (stored.waiting.length === 0 || isOverdue) this.nextTurn(timeMs);
    if (!stored.waiting.includes(node)) stored.waiting.push(node);
    if (stored.waiting[0] !== node || revision !== stored.revision) return false;
    for (const ofCommand of changes) applyChanges(stored.root, ofCommand);
    stored.revision++;
    this.nextTurn(timeMs);
    return true;
  }

  snapshot(): SnapshotSource {
    return new JsonSource(this.stored);
  }

  receive(): SnapshotSink {
    return new JsonSink();
  }

  install(state: SnapshotSink): void {
    // The sink was created by `receive`, and has finished.
    this.stored = (state as JsonSink).state as Stored;
  }

  digest(): number {
    return crc32c(this.bytes());
  }

  private nextTurn(timeMs: number): void {
    this.stored.waiting.shift();
    this.stored.turnMs = timeMs;
  }

  private bytes(): Uint8Array {
    return Buffer.from(JSON.stringify(this.stored));
  }
}
