/**
 * Checks the guarantees of the documents service against what simulated clients and operators did, and what they were
 * told.
 */

import { type Doc, encodeSnapshot, includes, mergeUpdates, snapshotOf } from "@quorate/crdt/document";
import type { Guarantee } from "@quorate/simulation";

import { letterOf, lettersOf } from "./notes.ts";

export const GUARANTEES: readonly Guarantee[] = [
  { name: "strong-convergence", sentence: "copies with the same updates have the same content" },
  { name: "durability", sentence: "an acknowledged edit is in every copy that is synced later, and is never lost" },
  { name: "order", sentence: "no copy gets an update of a writer before an earlier one" },
  { name: "restore", sentence: "a restore brings back a version once, and removes no edit that is sent after it" },
  { name: "acceptance", sentence: "an edit with a valid token is not refused, whatever its length" },
  { name: "access", sentence: "an edit after a refused token reaches no other copy" },
];

export interface ClientEdit {
  readonly update: Uint8Array;
  /** The letter that the edit inserts, or "". */
  readonly letter: string;
  /** The letter that the edit deletes, or "". */
  readonly deleted: string;
}

export class Checker {
  /** Acknowledged edits, in the order of their acknowledgements. */
  readonly acknowledged: ClientEdit[] = [];
  /** Letters that were typed offline and have not been sent yet. */
  readonly unsent: Set<string> = new Set();
  /** Letters that must never be stored, because they were only ever sent without a valid token. */
  readonly forbidden: Set<string> = new Set();
  private readonly violated: (guarantee: string, text: string) => void;
  private readonly typed: string[] = [];
  private deleted = "";
  /** The edits of each client, in their order. */
  private readonly written = new Map<number, ClientEdit[]>();
  /** For each replica of the document, how many of each client's edits it is known to have. */
  private readonly received = new Map<Doc, Map<number, number>>();
  private hasRestored = false;
  /** The letters of the versions that are being restored. */
  private readonly restoring = new Set<{ readonly version: string }>();
  /** Letters that earlier restores may have removed. */
  private readonly reverted = new Set<string>();
  /**
   * Replicas that have received the same updates must have the same content. To check that, this map remembers the
   * content that we saw for each set of received and deleted Yjs item ids.
   */
  private readonly contents = new Map<string, string>();

  constructor(violated: (guarantee: string, text: string) => void) {
    this.violated = violated;
  }

  nextLetter(): string {
    const letter = letterOf(this.typed.length);
    this.typed.push(letter);
    return letter;
  }

  onEdit(client: number, edit: ClientEdit): void {
    this.deleted += edit.deleted;
    this.written.set(client, [...(this.written.get(client) ?? []), edit]);
  }

  /**
   * Records edits as acknowledged, and checks that the node has them.
   * @param stored - The acknowledging node's replica, or undefined if that node has crashed since.
   */
  onAcknowledged(edits: readonly ClientEdit[], stored: Doc | undefined): void {
    this.acknowledged.push(...edits);
    if (stored !== undefined && !hasAll(stored, edits)) {
      this.violated("durability", "a node has acknowledged an edit that it has not applied");
    }
  }

  /**
   * Records that a node begins to restore a version. `before` is the node's current text.
   *
   * Returns a function to call with the node's new text when the restore ends. Pass undefined instead if this restore
   * was not executed, or if another one was executed too.
   */
  onRestore(version: string, before: string): (after: string | undefined) => void {
    const restore = { version };
    const deletions = this.deleted.length;
    this.restoring.add(restore);
    this.hasRestored = true;
    return (after) => {
      if (!this.restoring.delete(restore)) return;
      for (const letter of this.typed) if (this.mayRevert(version, letter)) this.reverted.add(letter);
      if (after === undefined) return;
      for (const letter of this.typed) {
        const isWanted = version.includes(letter);
        if (before.includes(letter) === isWanted || after.includes(letter) === isWanted) continue;
        if (isWanted && this.deleted.includes(letter, deletions)) continue;
        this.violated("restore", `a restore has not ${isWanted ? "inserted" : "removed"} ${letter}`);
      }
    };
  }

  /** Checks a replica that must have the first `count` acknowledged edits. */
  checkCopy(owner: string, doc: Doc, count: number = this.acknowledged.length): void {
    const edits = this.acknowledged.slice(0, count);
    if (!hasAll(doc, edits)) return this.violated("durability", `${owner} lacks an acknowledged edit`);
    const letters = lettersOf(doc);
    if (new Set(letters).size < letters.length) this.violated("restore", `${owner} has a letter twice`);
    for (const { letter } of edits) {
      if (letters.includes(letter) || this.mayBeGone(letter)) continue;
      this.violated("durability", `${owner} has lost ${letter}, which no client or restore has deleted`);
    }
    const ids = idsOf(doc);
    if ((this.contents.get(ids) ?? letters) !== letters) {
      this.violated("strong-convergence", `${owner} differs from a copy with the same updates`);
    }
    this.contents.set(ids, letters);
  }

  /** Checks a replica after an update. For each writer, it must have all edits up to some point, and no later one. */
  checkOrder(owner: string, doc: Doc): void {
    const counts = this.received.getOrInsertComputed(doc, () => new Map());
    for (const [client, edits] of this.written) {
      let count = counts.get(client) ?? 0;
      while (count < edits.length && includes(doc, edits[count]!.update)) count++;
      counts.set(client, count);
      const later = edits.slice(count + 1).filter((edit) => this.isUnique(edit));
      if (!later.some(({ update }) => includes(doc, update))) continue;
      this.violated("order", `${owner} lacks edit ${count + 1} of client ${client}, and has a later one`);
    }
  }

  /** Checks that a node's replica has no edit that was sent without a valid token. */
  checkAccess(node: string, doc: Doc): void {
    const letters = lettersOf(doc);
    for (const letter of this.forbidden) {
      if (letters.includes(letter)) this.violated("access", `${node} has stored ${letter}`);
    }
  }

  /**
   * Whether seeing this edit's effect in a replica proves that the replica has the edit. That is not so for the
   * deletion of a letter that another client or a restore may also have deleted, because Yjs does not record who
   * deleted something.
   */
  private isUnique({ deleted: letter }: ClientEdit): boolean {
    if (letter === "") return true;
    return !this.hasRestored && this.deleted.indexOf(letter) === this.deleted.lastIndexOf(letter);
  }

  private mayBeGone(letter: string): boolean {
    if (this.deleted.includes(letter) || this.reverted.has(letter)) return true;
    return [...this.restoring].some(({ version }) => this.mayRevert(version, letter));
  }

  private mayRevert(version: string, letter: string): boolean {
    return !version.includes(letter) && !this.unsent.has(letter);
  }
}

/** Returns a string that is equal for replicas that have received the same updates. */
export function idsOf(doc: Doc): string {
  return encodeSnapshot(snapshotOf(doc)).join();
}

function hasAll(doc: Doc, edits: readonly ClientEdit[]): boolean {
  return includes(doc, mergeUpdates(edits.map(({ update }) => update)));
}
