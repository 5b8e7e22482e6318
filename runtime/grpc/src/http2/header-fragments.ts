/**
 * Joins the fragments of a header block in CONTINUATION frames (RFC 9113 §6.10). Both the size of a block and the
 * number of its fragments are limited.
 */

import { ConnectionError, Http2Code } from "./protocol.ts";

const maxContinuations = 64;

/** Joins one block at a time. */
export class HeaderFragments {
  /** Id of the stream whose header block is incomplete, or 0 if there is none. */
  id = 0;
  /** Whether the block's HEADERS frame had the END_STREAM flag. */
  ends = false;
  private readonly limit: number;
  private pieces: Buffer[] = [];
  private bytes = 0;

  constructor(limit: number) {
    this.limit = limit;
  }

  /** Starts a new block with the fragment from a HEADERS frame. */
  begin(id: number, ends: boolean, chunk: Buffer, start: number, end: number): void {
    this.id = id;
    this.ends = ends;
    this.pieces = [];
    this.bytes = 0;
    this.add(chunk, start, end);
  }

  /** Appends the fragment from a CONTINUATION frame. */
  add(chunk: Buffer, start: number, end: number): void {
    this.bytes += end - start;
    if (this.bytes > this.limit || this.pieces.length > maxContinuations) {
      throw new ConnectionError(Http2Code.enhanceYourCalm, "a header block is too large");
    }
    this.pieces.push(Buffer.from(chunk.subarray(start, end)));
  }

  /** Returns the complete block. */
  finish(): Buffer {
    const block = Buffer.concat(this.pieces);
    this.id = 0;
    this.pieces = [];
    return block;
  }
}
