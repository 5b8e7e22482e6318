/**
 * Buffers a connection's messages for documents that are still being opened. Messages for other documents are handled
 * meanwhile. If too much is buffered, the socket is no longer read.
 */

import type { Channel } from "../wire/channel.ts";

const WAITING_BYTES = 1 << 20;
/** Approximate memory overhead of one buffered message, in addition to its bytes. */
const MESSAGE_BYTES = 200;

export class Inbox {
  private readonly socket: Channel;
  private readonly handle: (message: Uint8Array) => void;
  /** The buffered messages for each document that is being opened, by the document's address. */
  private readonly byAddress = new Map<string, Uint8Array[]>();
  private bytes = 0;
  /** Messages that were read just before the socket was paused. They wait here until the inbox has room again. */
  private backlog: Uint8Array[] = [];
  private isHeld = false;
  private readonly openings: number;

  /**
   * Creates the inbox of one socket.
   * @param openings - Maximum number of addresses that are opened at the same time.
   */
  constructor(socket: Channel, openings: number, handle: (message: Uint8Array) => void) {
    this.socket = socket;
    this.openings = openings;
    this.handle = handle;
  }

  /** Whether the inbox has reached a limit. If so, the messages for all documents have to wait. */
  get isFull(): boolean {
    return this.byAddress.size >= this.openings || this.bytes > WAITING_BYTES;
  }

  receive(message: Uint8Array): void {
    this.backlog.push(message);
    this.drain();
  }

  /** Buffers a message if the document at `address` is still being opened. Returns whether the message was buffered. */
  defer(address: string, message: Uint8Array): boolean {
    const waiting = this.byAddress.get(address);
    if (waiting === undefined) return false;
    waiting.push(message);
    this.bytes += message.length + MESSAGE_BYTES;
    return true;
  }

  isPaused(address: string): boolean {
    return this.byAddress.has(address);
  }

  pause(address: string): void {
    this.byAddress.set(address, []);
    this.holdIfFull();
  }

  /** Called when the document at `address` has finished opening. Handles its buffered messages in order. */
  resume(address: string): void {
    const waiting = this.byAddress.get(address) ?? [];
    this.byAddress.delete(address);
    for (const { length } of waiting) this.bytes -= length + MESSAGE_BYTES;
    this.backlog = waiting.concat(this.backlog);
    this.drain();
  }

  private drain(): void {
    while (this.backlog.length > 0 && !this.isFull) this.handle(this.backlog.shift()!);
    this.holdIfFull();
  }

  private holdIfFull(): void {
    if (this.isHeld === this.isFull) return;
    this.isHeld = !this.isHeld;
    if (this.isHeld) this.socket.hold();
    else this.socket.release();
  }
}
