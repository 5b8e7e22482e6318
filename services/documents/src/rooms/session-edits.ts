/**
 * The edits of one session on their way into the log. They are submitted with one command at a time: a command may fail,
 * and a long one may be overtaken.
 */

import type { Edit } from "../state/commands.ts";
import { type Channel, CLOSE } from "../wire/channel.ts";
import { concat } from "../wire/messages.ts";
import {
  COMMAND_BYTES,
  type Editing,
  type EditOutcome,
  type Submitted,
  type Unrefused,
} from "./editing.ts";

/** Edits that wait for the next command; more wait in the socket. */
const QUEUED = 64;

export class SessionEdits {
  /** Number of edits without an outcome. */
  storing = 0;
  private readonly editing: Editing;
  private readonly socket: Channel;
  /** The beginning of an update that the client sends in several messages. It counts towards the quota. */
  private readonly parts: Uint8Array[] = [];
  private partsBytes = 0;
  private readonly queued: Submitted[] = [];
  private queuedBytes = 0;
  private isHolding = false;
  private hasFailed = false;

  constructor(editing: Editing, socket: Channel) {
    this.editing = editing;
    this.socket = socket;
  }

  /** Keeps a part of an update. Returns the outcome of that update if there is no room for it. */
  addPart(part: Uint8Array): Unrefused | undefined {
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

  /** After an edit that has failed, later ones get no outcome. */
  store(edit: Edit, onOutcome: (outcome: EditOutcome) => void): void {
    if (this.hasFailed) return;
    this.storing++;
    this.queued.push({ edit, onOutcome: (outcome) => this.finish(outcome, onOutcome) });
    this.queuedBytes += edit.update.length;
    this.submit();
  }

  private finish(outcome: EditOutcome, onOutcome: (outcome: EditOutcome) => void): void {
    this.storing--;
    if (outcome.type !== "stored" && outcome.type !== "refused") this.fail();
    try {
      onOutcome(outcome);
    } finally {
      this.submit();
    }
  }

  /** Submits the queued edits if all earlier ones have an outcome. */
  private submit(): void {
    const { queued } = this;
    if (queued.length > 0 && queued.length === this.storing) {
      this.queuedBytes = 0;
      try {
        this.editing.storeAll(queued.splice(0));
      } catch (error) {
        this.fail();
        this.socket.close(CLOSE.tryLater, "this node has failed to serve the document");
        throw error;
      }
    }
    this.hold(queued.length >= QUEUED || this.queuedBytes > COMMAND_BYTES);
  }

  private fail(): void {
    this.hasFailed = true;
    this.queued.length = 0;
    this.queuedBytes = 0;
    this.hold(false);
  }

  private hold(isFull: boolean): void {
    if (isFull === this.isHolding) return;
    this.isHolding = isFull;
    if (isFull) this.socket.hold();
    else this.socket.release();
  }
}
