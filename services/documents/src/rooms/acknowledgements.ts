/**
 * Decides when to acknowledge a Hocuspocus client's edits.
 *
 * An acknowledgement does not name an edit. The client just counts its unacknowledged edits, and reports everything as
 * stored at zero. When it synchronises, it resets the count to one, and then sends all edits that it queued while
 * offline. So the first acknowledgement would seem to cover them all.
 *
 * To prevent that, this node starts to withhold acknowledgements when it sends its SyncStep1. It releases them once the
 * client has answered with a SyncStep2 and none of the client's edits is still being stored.
 */

/** Maximum number of acknowledgements to withhold, because a client may never answer the SyncStep1. */
const WITHHELD = 10_000;

export class Acknowledgements {
  /** Number of our SyncStep1 messages that the client has not answered yet. */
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

  /** Records that one of the client's edits is in the document, and so deserves an acknowledgement. */
  onStored(): void {
    this.due++;
  }

  /**
   * Drops the withheld acknowledgements after an edit was refused. Acknowledgements name no edit, so the client could
   * take one of them to mean that the refused edit was stored.
   */
  onRefused(): void {
    this.due = 0;
  }

  /**
   * Returns how many acknowledgements to send now. `storing` is the number of the client's edits that are still being
   * stored.
   */
  take(storing: number): number {
    if (this.unanswered === 0 && storing === 0) this.isWithholding = false;
    if (this.isWithholding && this.due < WITHHELD) return 0;
    const { due } = this;
    this.due = 0;
    return due;
  }
}
