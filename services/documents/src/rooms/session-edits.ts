/**
 * Submits one session's edits to the log, in order. Only one command is in flight at a time, because a command may
 * fail, and a long one may be overtaken by a later one.
 */

import type { Edit } from "../state/commands.ts";
import { type Channel, CLOSE } from "../wire/channel.ts";
import { concat } from "../wire/messages.ts";
import { COMMAND_BYTES, type Editing, type EditOutcome, type Submitted, type StoreOutcome } from "./editing.ts";

/** Reading from the socket pauses when this many edits are waiting to be submitted. */
const QUEUED = 64;

export class SessionEdits {
  /** Number of this session's edits that are queued or in flight. */
  storing = 0;
  private readonly editing: Editing;
  private readonly socket: Channel;
  /**
   * The parts received so far of an update that the client sends in several messages. They count towards the storage
   * quota.
   */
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

  /**
   * Buffers one part of a long update. Returns the failure if the quota has no room for it, and otherwise undefined.
   */
  addPart(part: Uint8Array): StoreOutcome | undefined {
    const refusal = this.editing.quotaFault(this.partsBytes + part.length);
    if (refusal !== undefined) return refusal;
    // Copy the part, because a short view would keep the socket's whole buffer in memory.
    this.parts.push(new Uint8Array(part));
    this.partsBytes += part.length;
    this.editing.quota.reserve(part.length);
    return undefined;
  }

  /** Returns the whole update: the buffered parts, if any, followed by `last`. */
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

  /** Queues an edit for the log. Once an edit has failed, later ones are dropped and get no outcome. */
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
