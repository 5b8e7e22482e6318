/**
 * Chooses the keys of a client's entries on etcd.
 *
 * A key is used again once its entry is gone. Servers keep each deleted key in their index until the history is
 * compacted, which etcd never does by default, and a read of a range walks over all of them. With a new key for each
 * call, a lock would therefore get slower each time it is taken.
 */

import { type Binary } from "@quorate/etcd/wire";

/** The numbers of the client's entries in one queue. */
interface Numbers {
  /** How many numbers have been given out, including those that are free again. */
  count: number;
  readonly free: number[];
}

export class EntryKeys {
  /** The random part of all new keys, which sets them apart from those of other clients. */
  private id = randomId();
  private readonly queues = new Map<Binary, Numbers>();
  private readonly taken = new Map<Binary, { readonly queue: Binary; readonly number: number }>();

  /** Returns a key in a queue that no other call has, until {@link free} is called. */
  take(queue: Binary, label: string): Binary {
    let numbers = this.queues.get(queue);
    if (numbers === undefined) this.queues.set(queue, (numbers = { count: 0, free: [] }));
    const number = numbers.free.pop() ?? numbers.count++;
    const key = `${queue}${label}${this.id}-${number}`;
    this.taken.set(key, { queue, number });
    return key;
  }

  isTaken(key: Binary): boolean {
    return this.taken.has(key);
  }

  free(key: Binary): void {
    const { queue, number } = this.taken.get(key)!;
    this.taken.delete(key);
    const numbers = this.queues.get(queue)!;
    if (numbers.free.push(number) === numbers.count) this.queues.delete(queue);
  }

  /**
   * Makes sure that none of the keys so far is given out again, because a request for one of them may still be under
   * way.
   */
  abandonAll(): void {
    this.id = randomId();
  }
}

function randomId(): string {
  return crypto.randomUUID().replaceAll("-", "");
}
