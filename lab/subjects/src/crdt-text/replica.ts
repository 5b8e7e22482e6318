/**
 * A simulated replica of a shared text. It connects the production document class to its peers, as a Yjs provider does.
 * It persists each update, and sends its own updates to all other replicas. It also periodically sends them its state
 * vector, and they reply with what it lacks.
 *
 * A document is not plain data (K2), so this process works in the simulator but not in the model checker.
 */

import { Doc, resolveCursor, SharedText, snapshotOf } from "@quorate/crdt/document";
import type { Context, NodeId, Process, RequestId, VocabularyOf } from "@quorate/kernel";

/** Identifies a character by its author's node number, and by how many characters that author had typed before it. */
export interface CharacterId {
  readonly client: number;
  readonly clock: number;
}

/** An edit that deletes `remove` characters and inserts the text `insert` in their place. */
export interface Edit {
  /**
   * The character after which the edit applies. It is an id rather than an index, because a remote update may arrive
   * before the edit. An unknown id means the start of the text.
   */
  readonly after: CharacterId;
  readonly remove: number;
  readonly insert: string;
}

export type TextVocabulary = VocabularyOf<{
  Message: { readonly type: "update" | "stateVector" | "missing"; readonly bytes: Uint8Array };
  Timer: "sync";
  Record: Uint8Array;
  Request: Edit;
  Response: "done";
  /** Reports that a peer's reply to our state vector has changed the document. */
  Note: { readonly from: NodeId; readonly text: string };
}>;

type Ctx = Context<TextVocabulary>;

/** Characters that one author has typed in a row. */
export interface Item extends CharacterId {
  readonly text: string;
  readonly isDeleted: boolean;
}

/** Interval at which a replica sends its state vector. Up to the same amount of jitter is added. */
const SYNC_MS = 100;

export class TextReplica implements Process<TextVocabulary> {
  readonly doc: Doc;
  readonly text: SharedText;
  /** Number of updates that have changed the document since the start. */
  updates = 0;
  private readonly peers: readonly NodeId[];

  constructor(self: NodeId, nodes: readonly NodeId[]) {
    // Keep the content of deleted characters (tombstones) instead of garbage-collecting it, so that it can be
    // displayed.
    this.doc = new Doc({ client: nodes.indexOf(self) + 1, collects: false });
    this.text = this.doc.root("text", SharedText);
    this.peers = nodes.filter((node) => node !== self);
  }

  recover(update: Uint8Array): void {
    this.doc.apply(update);
  }

  onStart(ctx: Ctx): void {
    ctx.setTimer("sync", SYNC_MS, SYNC_MS);
  }

  onTimer(ctx: Ctx): void {
    const bytes = this.doc.stateVector();
    for (const peer of this.peers) ctx.send(peer, { type: "stateVector", bytes });
    ctx.setTimer("sync", SYNC_MS, SYNC_MS);
  }

  /**
   * Applies a local edit and sends it to all peers. The update is durable before it is sent (K4), so that no character
   * id is used twice after a crash (document-D1).
   */
  onRequest(ctx: Ctx, id: RequestId, { after, remove, insert }: Edit): void {
    const { doc, text } = this;
    const index = resolveCursor(doc, { type: "unit", id: after, side: "left" })?.index ?? 0;
    const bytes = this.change(ctx, () => {
      text.delete(index, Math.min(remove, text.length - index));
      text.insert(index, insert);
    });
    if (bytes !== undefined) {
      for (const peer of this.peers) ctx.send(peer, { type: "update", bytes });
    }
    ctx.reply(id, "done");
  }

  onMessage(ctx: Ctx, from: NodeId, { type, bytes }: TextVocabulary["Message"]): void {
    if (type === "stateVector") ctx.send(from, { type: "missing", bytes: this.doc.encode(bytes) });
    else if (this.change(ctx, () => this.doc.apply(bytes)) !== undefined && type === "missing") {
      ctx.note({ from, text: this.text.toString() });
    }
  }

  /** The state vector: the number of characters of each client. */
  get clocks(): ReadonlyMap<number, number> {
    return snapshotOf(this.doc).clocks;
  }

  /** The items in the order of the text, tombstones included. */
  items(): readonly Item[] {
    const items: Item[] = [];
    const { store } = this.doc;
    const first = store.root("text").children?.first ?? -1;
    for (let item = first; item >= 0; item = store.next[item]!) {
      items.push({
        client: store.logs[store.client[item]!]!.id,
        clock: store.clock[item]!,
        text: store.content[item] as string, // Edits insert only strings.
        isDeleted: store.isDeleted(item),
      });
    }
    return items;
  }

  /** Runs a transaction. Persists and returns its update, if it has changed anything. */
  private change(ctx: Ctx, transaction: () => void): Uint8Array | undefined {
    let update: Uint8Array | undefined;
    const stop = this.doc.onUpdate((bytes) => (update = bytes));
    this.doc.transact(transaction);
    stop();
    if (update === undefined) return undefined;
    ctx.persist(update);
    this.updates++;
    return update;
  }
}
