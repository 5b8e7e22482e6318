/**
 * Determines when the edits of a hocuspocus client are acknowledged.
 *
 * An acknowledgement names no edit: the client counts down, and reports everything as stored at zero. It sets the count
 * to one when it synchronises, and then sends the edits that it has queued without a connection. The acknowledgement of
 * the first would stand for all. So acknowledgements are withheld from SyncStep1 of this node until the client has
 * answered it and none of its edits is in progress.
 */

/** Maximum number of withheld acknowledgements: a client may never answer. */
const WITHHELD = 10_000;

export class Acknowledgements {
  /** Messages with SyncStep1 that the client has not answered. */
  private unanswered = 0;
  private isWithholding = false;
  private due = 0;

  onSyncStep1Sent(): void {
    this.unanswered++;
    this.isWithholding = true;
  }

  onSyncStep2Received(): void {
    if (this.unanswered > 0) this.unanswered--;
  }

  /** The document has an edit of the client. */
  onStored(): void {
    this.due++;
  }

  /** An edit was refused: withheld acknowledgements must not count for it. */
  onRefused(): void {
    this.due = 0;
  }

  /** Returns the number of acknowledgements to send now, while `storing` edits are in progress. */
  take(storing: number): number {
    if (this.unanswered === 0 && storing === 0) this.isWithholding = false;
    if (this.isWithholding && this.due < WITHHELD) return 0;
    const { due } = this;
    this.due = 0;
    return due;
  }
}
