/** The local side of publish and subscribe: it encodes the application's messages, and calls its subscribers. */

import { notify } from "@quorate/calls";
import { checkFunction, MultiMap } from "@quorate/kernel";
import type { MessageBatch, Publication } from "@quorate/mesh";
import type { Log } from "@quorate/net/log";

import { checkKey, jsonOf } from "./data-types.ts";

/** Receives a message, and the name of the member that published it. */
export type Subscriber<T> = (message: T, publisher: string) => void;

/**
 * Maximum size of a message. Plumtree's payloads are limited to 1 MiB, and a message may share its payload with a batch
 * of smaller ones.
 */
const MESSAGE_BYTES = 512 << 10;

/**
 * Validates a message and copies it, so that the caller may change the original afterwards.
 * @throws TypeError, or RangeError if it is too large.
 */
export function publicationOf(topic: string, message: unknown): Publication {
  checkKey("a topic", topic);
  if (message === undefined) throw new TypeError(`the message for "${topic}" is undefined`);
  const data = message instanceof Uint8Array ? new Uint8Array(message) : jsonOf(message, "message");
  const bytes = Buffer.byteLength(data);
  if (bytes <= MESSAGE_BYTES) return { topic, data };
  const limit = `the limit is ${MESSAGE_BYTES}`;
  throw new RangeError(`the message for "${topic}" has ${bytes} bytes, and ${limit}`);
}

interface Subscription {
  readonly subscriber: Subscriber<never>;
  isActive: boolean;
}

export class Topics {
  private readonly subscriptions = new MultiMap<string, Subscription>();
  private readonly logger: Log;

  constructor(logger: Log) {
    this.logger = logger;
  }

  /** Adds a subscriber, and returns the function that removes it. */
  subscribe(topic: string, subscriber: Subscriber<never>): () => void {
    checkKey("a topic", topic);
    checkFunction("the subscriber", subscriber);
    const subscription = { subscriber, isActive: true };
    this.subscriptions.add(topic, subscription);
    return () => {
      subscription.isActive = false;
      this.subscriptions.delete(topic, subscription);
    };
  }

  /**
   * Passes each message to the subscribers of its topic. Every call gets a microtask of its own, so that it runs
   * outside the protocol's step.
   */
  deliver({ name, messages }: Pick<MessageBatch, "name" | "messages">): void {
    for (const { topic, data } of messages) {
      for (const subscription of this.subscriptions.get(topic)) {
        queueMicrotask(() => {
          if (!subscription.isActive) return;
          // Each subscriber gets a copy, because this member keeps the original to resend it to members that missed it.
          const message: unknown = typeof data === "string" ? JSON.parse(data) : data.slice();
          // The cast stands for the application's claim about the type of this topic's messages.
          notify(this.logger, `a subscriber of "${topic}"`, () => subscription.subscriber(message as never, name));
        });
      }
    }
  }
}
