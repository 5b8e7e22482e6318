/**
 * An adapter that implements {@link Crdt} on a {@link Doc}, so that the conformance suite can test documents.
 *
 * It differs from a plain document in two ways. First, a change that only deletes also advances its author's clock, so
 * that the version reflects deletions, which have no clock in Yjs. Second, a merge does not delete redundant format
 * marks, so that it is a true join.
 */

import { type Actor, VersionVector } from "@quorate/clocks";

import { type Crdt } from "../../crdt.ts";
import { CrdtError, type CrdtErrorCode } from "../../errors.ts";
import { sameBytes } from "../../same-bytes.ts";
import { Doc, type DocOptions, type Tracker } from "../core/doc.ts";
import { clocksOf } from "../wire/encode.ts";
import { DocumentError, type DocumentErrorCode } from "../core/errors.ts";
import { tick } from "../core/integrate.ts";
import { type Root } from "../types/roots.fixture.ts";
import { mergeUpdates } from "../wire/updates.ts";

/** The roots of a document, by name. */
export type Roots = Readonly<Record<string, Root<object, unknown>>>;

/** The replica's value, with each root as plain data. */
export type RootValues<R extends Roots> = { readonly [Name in keyof R]: ReturnType<R[Name]["read"]> };

/** The argument of `mutate`: the view of each root. */
export type RootViews<R extends Roots> = {
  readonly [Name in keyof R]: R[Name] extends Root<infer View, unknown> ? View : never;
};

/** Options of the replica's document; see {@link DocOptions}. */
export type ReplicaOptions = Pick<DocOptions, "client" | "pendingBytes">;

const CODES: Readonly<Partial<Record<DocumentErrorCode, CrdtErrorCode>>> = Object.freeze({
  malformed: "malformed",
  "too-large": "tooLarge",
  "duplicate-client": "duplicateActor",
  "pending-full": "gap",
});

const NOTHING = new Uint8Array(0);

export class DocumentReplica<R extends Roots> implements Crdt<RootValues<R>, RootViews<R>> {
  /**
   * The underlying document, for cursors, awareness, undo and observers. Changes made through it also go into the next
   * delta.
   */
  readonly doc: Doc;
  /** The views of the roots. */
  readonly root: RootViews<R>;
  private readonly roots: R;
  private unsent: Uint8Array[] = [];
  /** Number of remote transactions that changed anything. */
  private heard = 0;

  /**
   * Creates a replica.
   * @param roots - The document's roots: `{ body: richTextRoot, tags: arrayRoot }`.
   * @param state - An encoded replica to continue with, or any update of Yjs.
   * @throws CrdtError `malformed`, `tooLarge`
   */
  constructor(roots: R, options: ReplicaOptions, state?: Uint8Array) {
    this.roots = roots;
    this.doc = new Doc({ ...options, cleansUp: false });
    const views = Object.entries(roots).map(([name, { View }]) => [name, this.doc.root(name, View)]);
    this.root = Object.fromEntries(views) as RootViews<R>;
    if (state !== undefined) this.apply(state);
    this.doc.claim();
    this.watch();
  }

  get actor(): Actor {
    return String(this.doc.client);
  }

  get value(): RootValues<R> {
    const values = Object.entries(this.roots).map(([name, root]) => [name, root.read(this.root[name] as object)]);
    return Object.fromEntries(values) as RootValues<R>;
  }

  get version(): VersionVector {
    return VersionVector.of([...clocksOf(this.doc.store)].map(([client, clock]) => [String(client), clock]));
  }

  mutate(edit: (views: RootViews<R>) => void): void {
    this.doc.transact(() => edit(this.root));
  }

  delta(): Uint8Array | undefined {
    const { unsent } = this;
    if (unsent.length === 0) return undefined;
    this.unsent = [];
    return unsent.length === 1 ? unsent[0] : mergeUpdates(unsent);
  }

  merge(bytes: Uint8Array): boolean {
    const waited = this.waiting();
    const { heard } = this;
    this.apply(bytes);
    return this.heard > heard || !sameBytes(waited, this.waiting());
  }

  encode(): Uint8Array {
    return this.doc.encode();
  }

  /**
   * Does nothing, because a document has no garbage left to collect. Content is freed as soon as it is deleted. Ids and
   * redundant format marks must stay, because edits that have not arrived yet may depend on them.
   */
  stable(_frontier: VersionVector): number {
    return 0;
  }

  private watch(): void {
    const { doc } = this;
    const tracker: Tracker = {
      onTransaction: (_origin, isLocal) => {
        const { changes } = doc.store;
        if (changes.hasApplied) this.heard++;
        if (isLocal && !changes.hasInserted) tick(doc.store, doc.log);
      },
    };
    doc.track(tracker);
    doc.onUpdate((update, _origin, isLocal) => {
      if (isLocal) this.unsent.push(update);
    });
  }

  private apply(bytes: Uint8Array): void {
    try {
      this.doc.apply(bytes);
    } catch (error) {
      const code = error instanceof DocumentError ? CODES[error.code] : undefined;
      throw code === undefined ? error : new CrdtError(code, (error as DocumentError).message);
    }
  }

  /** Everything that waits for missing updates, in a normal form. */
  private waiting(): Uint8Array {
    return this.doc.isWaiting ? mergeUpdates(this.doc.waiting()) : NOTHING;
  }
}
