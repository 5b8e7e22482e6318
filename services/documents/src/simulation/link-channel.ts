/** Makes a simulated link look like a WebSocket to the gateway. */

import { framesOf } from "@quorate/http";
import type { Clock } from "@quorate/service";
import type { Link, ServiceRun } from "@quorate/simulation";

import type { DocumentStore } from "../state/document-store.ts";
import type { Channel } from "../wire/channel.ts";

/**
 * What a client sends to a node: a WebSocket message, the document name and token from a y-websocket URL, or an
 * operator's request.
 */
export type Up =
  | Uint8Array
  | { readonly type: "open"; readonly name: string; readonly token: string }
  | { readonly type: "keep" }
  | { readonly type: "restore"; readonly choice: number };

/** What a node sends to a client: WebSocket frames, or the code with which it closes the connection. */
export type Down = Uint8Array | number;

export type Run = ServiceRun<DocumentStore, Up, Down>;

export class LinkChannel implements Channel {
  isOpen = true;
  wroteMs = 0;
  private readonly link: Link<Down>;
  private readonly clock: Clock;
  private readonly onClose: () => void;
  private holds = 0;
  private heldMs = 0;
  private readonly unread: (() => void)[] = [];

  constructor(link: Link<Down>, clock: Clock, onClose: () => void) {
    this.link = link;
    this.clock = clock;
    this.onClose = onClose;
  }

  /**
   * Delivers a message now, or when the gateway resumes reading. As with `ws`, messages that arrived at the same moment
   * as the pause are still delivered.
   */
  receive(deliver: () => void): void {
    const isRead = this.holds === 0 || this.heldMs === this.clock.now();
    if (isRead && this.unread.length === 0) deliver();
    else this.unread.push(deliver);
  }

  write(frames: Uint8Array): void {
    this.wroteMs = this.clock.now();
    this.link.send(frames);
  }

  send(messages: readonly Uint8Array[], prefix: Uint8Array): void {
    this.write(framesOf(messages, prefix));
  }

  close(code: number): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.link.send(code);
    this.link.close();
    this.clock.soon(this.onClose);
  }

  closeLater(ms: number, code: number): void {
    this.hold();
    this.clock.after(ms, () => this.close(code));
  }

  hold(): void {
    if (this.holds++ === 0) this.heldMs = this.clock.now();
  }

  release(): void {
    if (--this.holds > 0 || this.unread.length === 0) return;
    this.clock.soon(() => {
      if (this.holds === 0) for (const deliver of this.unread.splice(0)) deliver();
    });
  }
}

/** Extracts the messages from a server's WebSocket frames (RFC 6455, §5.2). */
export function* messagesIn(frames: Uint8Array): Iterable<Uint8Array> {
  for (let at = 0; at < frames.length;) {
    const first = frames[at + 1]!;
    const start = at + (first < 126 ? 2 : first === 126 ? 4 : 10);
    const length = first < 126 ? first : frames.subarray(at + 2, start).reduce((sum, byte) => 256 * sum + byte);
    at = start + length;
    yield frames.subarray(start, at);
  }
}
