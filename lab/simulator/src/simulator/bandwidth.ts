/**
 * Simulates links that carry a limited number of bytes per millisecond, and keep messages in order like a TCP
 * connection.
 */

interface Queue {
  /**
   * The time at which the link will have sent all queued messages. It is measured in units of the time that one byte
   * takes to send.
   */
  freeAt: number;
  /** The time at which the last message in the queue arrives, in milliseconds. */
  arrivesAt: number;
  /** Total number of bytes that were sent on the link. */
  bytes: number;
}

export class Bandwidth {
  private readonly bytesPerMs: number;
  private readonly queues: Map<number, Queue> = new Map();

  constructor(bytesPerMs: number) {
    this.bytesPerMs = bytesPerMs;
  }

  /**
   * Queues a message on a link and returns the time until it arrives. An urgent message uses up bandwidth like any
   * other, but does not wait for the queue.
   * @param latencyMs - The time that the message would take if it had no bytes.
   */
  delay(link: number, message: unknown, isUrgent: boolean, now: number, latencyMs: number): number {
    const { bytesPerMs } = this;
    const queue = this.queues.get(link) ?? { freeAt: 0, arrivesAt: 0, bytes: 0 };
    this.queues.set(link, queue);
    const bytes = sizeOf(message);
    queue.bytes += bytes;
    queue.freeAt = Math.max(queue.freeAt, now * bytesPerMs) + bytes;
    if (isUrgent) return latencyMs + Math.floor(bytes / bytesPerMs);
    queue.arrivesAt = Math.max(queue.arrivesAt, Math.floor(queue.freeAt / bytesPerMs) + latencyMs);
    return queue.arrivesAt - now;
  }

  bytesOn(link: number): number {
    return this.queues.get(link)?.bytes ?? 0;
  }
}

/** Estimates the encoded size of a value: byte arrays count with their length, and any other primitive as two bytes. */
function sizeOf(value: unknown): number {
  if (value instanceof Uint8Array) return value.length;
  if (typeof value !== "object" || value === null) return 2;
  return Object.values(value).reduce((sum: number, field) => sum + sizeOf(field), 0);
}
