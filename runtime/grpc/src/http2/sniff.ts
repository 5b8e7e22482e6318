/**
 * Detects HTTP/2 by the first bytes of a connection (RFC 9113 §3.3, prior knowledge).
 *
 * An HTTP/2 client begins with a fixed string, the preface. A connection is treated as HTTP/1.1 as soon as one byte
 * differs from the preface. With TLS, ALPN has usually selected the protocol already, and the preface is only verified.
 * The port's timeout keeps running during the detection.
 */

import type { Incoming } from "@quorate/net";
import { preface } from "./protocol.ts";

/** Handlers for connections, by protocol. */
export interface Sniffed {
  /** Called when the HTTP/2 preface has been read. The first frame begins at `offset` in `chunk`. */
  onHttp2(incoming: Incoming, chunk: Buffer, offset: number): void;
  /** Called when the connection is not HTTP/2. `first` holds all bytes read so far, and the socket is paused. */
  onOther(incoming: Incoming, first: Buffer): void;
}

export function sniff(incoming: Incoming, sniffed: Sniffed): void {
  const { socket } = incoming;
  let seen: Buffer | undefined;
  const onData = (chunk: Buffer): void => {
    const bytes = seen === undefined ? chunk : Buffer.concat([seen, chunk]);
    const length = Math.min(bytes.length, preface.length);
    if (bytes.compare(preface, 0, length, 0, length) !== 0) {
      socket.off("data", onData);
      socket.pause();
      sniffed.onOther(incoming, bytes);
    } else if (length === preface.length) {
      socket.off("data", onData);
      sniffed.onHttp2(incoming, bytes, length);
    } else {
      seen = bytes;
    }
  };
  socket.on("data", onData);
}
