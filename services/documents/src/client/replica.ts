/** The copy of a document that a program edits: a `Doc` of `@quorate/crdt/document`, or one of Yjs. */

/**
 * A `Doc` of `@quorate/crdt/document` has this interface.
 * @example
 * b.apply(a.encode(b.stateVector()), "a"); // b gets what it lacks of a
 */
export interface Replica {
  /** Identifies this copy among all that ever write to the document. */
  readonly client: number;
  /** Merges an update. */
  apply(update: Uint8Array, origin: unknown): void;
  /** Everything that a copy with this state vector lacks. */
  encode(stateVector?: Uint8Array): Uint8Array;
  stateVector(): Uint8Array;
  /** Calls `listener` with each update. Returns a function that ends this. */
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
export function yjsReplica<D extends YjsDoc>(yjs: YjsModule<NoInfer<D>>, doc: D): Replica {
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
