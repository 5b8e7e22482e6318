/** The edits of one session on their way into the log: in their order, and a limited amount at a time. */

import type { Edit } from "../state/commands.ts";
import type { Channel } from "../wire/channel.ts";
import { concat } from "../wire/messages.ts";
import type { Editing, EditOutcome } from "./editing.ts";

/** Edits that are stored at the same time; more wait in the socket. */
const STORING = 64;

type OnOutcome = (outcome: EditOutcome) => void;

export class SessionEdits {
  /** Number of edits without an outcome. */
  storing = 0;
  private readonly editing: Editing;
  private readonly socket: Channel;
  /** The beginning of an update that the client sends in several messages. It counts towards the quota. */
  private readonly parts: Uint8Array[] = [];
  private partsBytes = 0;
  /** Edits behind one that takes several entries. If they overtook it, the client would be asked to send it again. */
  private queued: (readonly [Edit, OnOutcome])[] | undefined;

  constructor(editing: Editing, socket: Channel) {
    this.editing = editing;
    this.socket = socket;
  }

  /** Keeps a part of an update. Returns the outcome of that update if there is no room for it. */
  addPart(part: Uint8Array): EditOutcome | undefined {
    const refusal = this.editing.refusalOf(this.partsBytes + part.length);
    if (refusal !== undefined) return refusal;
    // A copy, since a short part would keep a whole buffer of the socket.
    this.parts.push(new Uint8Array(part));
    this.partsBytes += part.length;
    this.editing.quota.reserve(part.length);
    return undefined;
  }

  /** The update that ends with these bytes. */
  complete(last: Uint8Array): Uint8Array {
    if (this.parts.length === 0) return last;
    const update = concat([...this.parts, last]);
    this.dropParts();
    return update;
  }

  dropParts(): void {
    this.editing.quota.release(this.partsBytes);
    this.parts.length = 0;
    this.partsBytes = 0;
  }

  store(edit: Edit, onOutcome: OnOutcome): void {
    if (++this.storing === STORING) this.socket.hold();
    this.submit(edit, onOutcome);
  }

  private submit(edit: Edit, onOutcome: OnOutcome): void {
    if (this.queued !== undefined) return void this.queued.push([edit, onOutcome]);
    const isLong = this.editing.isLong(edit);
    if (isLong) {
      this.queued = [];
      this.socket.hold();
    }
    this.editing.store(edit, (outcome) => {
      if (this.storing-- === STORING) this.socket.release();
      onOutcome(outcome);
      if (isLong) this.submitQueued();
    });
  }

  private submitQueued(): void {
    const { queued = [] } = this;
    this.queued = undefined;
    for (const [edit, onOutcome] of queued) this.submit(edit, onOutcome);
    this.socket.release();
  }
}
