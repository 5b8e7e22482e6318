/**
 * The local replica of a document that a program edits: a `Doc` from `@quorate/crdt/document`, or a `Y.Doc` from Yjs.
 */

/**
 * What {@link SharedDocument} needs from a local replica. A `Doc` from `@quorate/crdt/document` has this interface.
 * @example
 * b.apply(a.encode(b.stateVector()), "a"); // b gets what it lacks of a
 */
export interface DocumentReplica {
  /** The client id, which identifies this replica among all that ever write to the document. */
  readonly client: number;
  /** Merges an update. */
  apply(update: Uint8Array, origin: unknown): void;
  /** Returns an update with everything that a replica with this state vector lacks. */
  encode(stateVector?: Uint8Array): Uint8Array;
  stateVector(): Uint8Array;
  /** Calls `listener` with each update. Returns a function that removes the listener. */
  onUpdate(listener: (update: Uint8Array, origin: unknown) => void): () => void;
}

/** A `Y.Doc`. */
interface YjsDoc {
  readonly clientID: number;
  on(event: "update", listener: (update: Uint8Array, origin: unknown) => void): void;
  off(event: "update", listener: (update: Uint8Array, origin: unknown) => void): void;
}

/** The functions of the module `yjs` that are used here. */
interface YjsModule<D> {
  applyUpdate(doc: D, update: Uint8Array, origin: unknown): void;
  encodeStateAsUpdate(doc: D, stateVector?: Uint8Array): Uint8Array;
  encodeStateVector(doc: D): Uint8Array;
}

/**
 * Makes a `Y.Doc` usable with {@link SharedDocument}, for editors with a binding for Yjs.
 *
 * @example
 * import * as Y from "yjs";
 * const doc = new Y.Doc();
 * const shared = new SharedDocument({ endpoints, name: "notes", doc: yjsReplica(Y, doc) });
 *
 * @param yjs - The module. It is passed, since a program must not contain it twice.
 */
export function yjsReplica<D extends YjsDoc>(yjs: YjsModule<NoInfer<D>>, doc: D): DocumentReplica {
  return {
    get client() {
      return doc.clientID;
    },
    apply: (update, origin) => yjs.applyUpdate(doc, update, origin),
    encode: (stateVector) => yjs.encodeStateAsUpdate(doc, stateVector),
    stateVector: () => yjs.encodeStateVector(doc),
    onUpdate: (listener) => {
      doc.on("update", listener);
      return () => doc.off("update", listener);
    },
  };
}
