/** The snapshot of a state that is one JSON value. */

import type { SnapshotSink, SnapshotSource } from "@quorate/consensus";
import { MalformedInput } from "@quorate/kernel";

const PIECE_BYTES = 1 << 20;

export class JsonSource implements SnapshotSource {
  private rest: Uint8Array;

  constructor(state: unknown) {
    this.rest = new TextEncoder().encode(JSON.stringify(state));
  }

  next(): Uint8Array | undefined {
    const piece = this.rest.subarray(0, PIECE_BYTES);
    this.rest = this.rest.subarray(PIECE_BYTES);
    return piece.length === 0 ? undefined : piece;
  }

  close(): void {
    this.rest = new Uint8Array(0);
  }
}

export class JsonSink implements SnapshotSink {
  state: unknown;
  private readonly pieces: Uint8Array[] = [];

  write(piece: Uint8Array): void {
    // The bytes belong to the caller.
    this.pieces.push(Uint8Array.from(piece));
  }

  finish(): void {
    // A character may be divided between two pieces.
    const decoder = new TextDecoder();
    const texts = this.pieces.map((piece) => decoder.decode(piece, { stream: true }));
    try {
      this.state = JSON.parse(texts.join(""));
    } catch {
      throw new MalformedInput("a snapshot that is not JSON");
    }
  }
}
