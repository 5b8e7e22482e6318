/** The connection's window for received DATA (RFC 9113 §6.9). It is increased when half of it is used. */

import { ConnectionError, Http2Code } from "./protocol.ts";

/** Counts received bytes against the window. */
export class ReceiveWindow {
  private readonly size: number;
  private left: number;
  /** Bytes received since the last WINDOW_UPDATE was sent. */
  private unacknowledged = 0;

  constructor(size: number) {
    this.size = size;
    this.left = size;
  }

  /**
   * Subtracts received bytes from the flow-control window. Returns the increment to send in a WINDOW_UPDATE now, or 0
   * if none is due.
   */
  take(bytes: number): number {
    this.left -= bytes;
    if (this.left < 0) {
      throw new ConnectionError(Http2Code.flowControlError, "more DATA than the window allows");
    }
    this.unacknowledged += bytes;
    if (this.unacknowledged * 2 < this.size) return 0;
    const widenBy = this.unacknowledged;
    this.left += widenBy;
    this.unacknowledged = 0;
    return widenBy;
  }
}
