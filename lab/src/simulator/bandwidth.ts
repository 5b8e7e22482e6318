/** Links that carry a limited number of bytes in a millisecond, and keep the order of messages like a TCP connection. */

interface Queue {
  /** When the last byte has left, in units of the time that one byte takes. */
  freeAt: number;
  /** When the last message in the queue arrives. */
  arrivesAt: number;
  /** All bytes so far. */
  bytes: number;
}

export class Bandwidth {
  private readonly bytesPerMs: number;
  private readonly queues: Map<number, Queue> = new Map();

  constructor(bytesPerMs: number) {
    this.bytesPerMs = bytesPerMs;
  }

  /**
   * Returns the time that a message takes. An urgent one delays the queue, but does not wait for it.
   * @param latencyMs - The time that it would take without any bytes.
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

/** About the length of the encoding: the length of byte arrays, and two bytes for any other value. */
function sizeOf(value: unknown): number {
  if (value instanceof Uint8Array) return value.length;
  if (typeof value !== "object" || value === null) return 2;
  return Object.values(value).reduce((sum: number, field) => sum + sizeOf(field), 0);
}
