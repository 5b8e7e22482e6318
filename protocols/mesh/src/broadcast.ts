/** Sends changes to all members along Plumtree's spanning tree, so that each member receives each change about once. */

import { type BroadcastVocabulary, Plumtree, PLUMTREE_DEFAULTS } from "@quorate/gossip";
import { decode, Embedded, type Embedding, encode, type NodeId } from "@quorate/kernel";

import { batches, type Change } from "./change.ts";
import { changesCodec } from "./codec.ts";
import type { Ctx, MeshConfig, MeshMessage, MeshNote, MeshVocabulary } from "./vocabulary.ts";

/**
 * Target size of one broadcast batch. A batch stays below Plumtree's message limit even if it ends with the largest
 * allowed value, and each character takes three bytes.
 */
const BATCH_BYTES = 128 << 10;

export class Broadcast implements Embedding<MeshVocabulary, BroadcastVocabulary> {
  private readonly tree: Plumtree;
  private delivered: Uint8Array | undefined = undefined;

  constructor({ intervalMs, bufferBytes }: MeshConfig) {
    this.tree = new Plumtree({
      ...PLUMTREE_DEFAULTS,
      view: { ...PLUMTREE_DEFAULTS.view, keepAliveMs: 2 * intervalMs, shuffleMs: 10 * intervalMs },
      lazyMs: 20,
      graftMs: 100,
      regraftMs: 100,
      seenMax: 8192,
      keptBytes: bufferBytes,
    });
  }

  get hasNeighbours(): boolean {
    return this.tree.view.active.size > 0;
  }

  start(ctx: Ctx): void {
    this.tree.onStart(new Embedded(ctx, this));
  }

  /** Connects to `contact` in Plumtree's overlay network. */
  link(ctx: Ctx, contact: NodeId): void {
    this.tree.onRequest(new Embedded(ctx, this), 0, { type: "join", contact });
  }

  send(ctx: Ctx, changes: readonly Change[]): void {
    for (const batch of batches(changes, BATCH_BYTES)) {
      const { actor, counter } = batch[0]!.dot;
      const id = `${actor}.${counter}`;
      const payload = encode(changesCodec, batch);
      this.tree.onRequest(new Embedded(ctx, this), 0, { type: "broadcast", id, payload });
    }
  }

  /** Passes a message to Plumtree, and returns the changes that it delivered, if any. */
  onMessage(ctx: Ctx, from: NodeId, message: BroadcastVocabulary["Message"]): readonly Change[] {
    this.tree.onMessage(new Embedded(ctx, this), from, message);
    const { delivered } = this;
    this.delivered = undefined;
    return delivered === undefined ? [] : decode(changesCodec, delivered);
  }

  onTimer(ctx: Ctx, timer: BroadcastVocabulary["Timer"]): void {
    this.tree.onTimer(new Embedded(ctx, this), timer);
  }

  onUnreachable(ctx: Ctx, address: NodeId): void {
    this.tree.onUnreachable(new Embedded(ctx, this), address);
  }

  // The `Embedding` methods, which wrap the embedded Plumtree's messages, timers and notes in the mesh's own types
  // (K8).

  message(message: BroadcastVocabulary["Message"]): MeshMessage {
    return { type: "tree", message };
  }

  timer(timer: BroadcastVocabulary["Timer"]): MeshVocabulary["Timer"] {
    return `tree:${timer}`;
  }

  record(record: never): never {
    return record;
  }

  note(note: BroadcastVocabulary["Note"]): MeshNote {
    return { type: "tree", note };
  }

  checkpoint(): void {}

  reply(): void {}

  output(_ctx: Ctx, { payload, hops }: BroadcastVocabulary["Output"]): void {
    if (hops > 0) this.delivered = payload;
  }
}
