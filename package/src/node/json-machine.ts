/**
 * A replicated JSON value. Its log has the changes that commands have made, not the commands (passive replication), so
 * no code of the application runs when the log is read again, and new code cannot alter history.
 *
 * Changes are accepted only for the revision from which they were computed. Nodes that have lost such a race take turns:
 * otherwise the leader, which applies each entry first, would always win.
 */

import type { Applied, SnapshotSink, SnapshotSource, StateMachine } from "@quorate/consensus";
import { bool, type Codec, crc32c } from "@quorate/kernel";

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

const CHANGES: ReadonlySet<string> = new Set<Change[0]>(["set", "delete", "splice"]);

export class JsonMachine implements StateMachine<boolean> {
  /** Whether a proposal was accepted. */
  readonly results: Codec<boolean> = bool;
  stored: Stored = { root: { version: 0 }, revision: 0, waiting: [], turnMs: 0 };

  versionOf(command: Uint8Array): number | undefined {
    try {
      const [, , changes] = JSON.parse(Buffer.from(command).toString()) as Proposal;
      return changes.every((each) => each.every(([kind]) => CHANGES.has(kind))) ? 1 : undefined;
    } catch {
      // It is not JSON, or has another shape.
      return undefined;
    }
  }

  apply(command: Uint8Array, { timeMs }: Pick<Applied, "timeMs">): boolean {
    const { stored } = this;
    // Only `Proposer` submits commands.
    const proposal = JSON.parse(Buffer.from(command).toString()) as Proposal;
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

  /** The log has the changes themselves, so states can only differ in the proposals that they have accepted. */
  digest(): number {
    const { revision, turnMs, waiting } = this.stored;
    return crc32c(Buffer.from(JSON.stringify([revision, turnMs, waiting])));
  }

  private nextTurn(timeMs: number): void {
    this.stored.waiting.shift();
    this.stored.turnMs = timeMs;
  }
}
