/**
 * Hashes and checks passwords in a worker thread, so that the node stays responsive. Each bcrypt computation takes
 * about 50 ms.
 */

import { builtFile } from "@quorate/net/built-file";
import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { Worker } from "node:worker_threads";

import type { ServerCall } from "@quorate/grpc";
import { BoundedMap } from "@quorate/kernel";

import type { PasswordTask } from "./password-worker.ts";

/**
 * Memory limit for the calls that wait for the worker. Each counts as the length of its password plus {@link
 * CALL_BYTES}.
 */
const WAITING_BYTES = 128 << 20;
const CALL_BYTES = 1024;
/** A dummy hash that is checked for unknown users, so that the response takes as long as for known users. */
const NO_PASSWORD = "$2b$10$UJ3oeQyWb8I9ARtYH1dFaONYzKx0UgfY0HZc3cOS2gusHYkcUjaGm";

type Call = Pick<ServerCall, "done">;

export class Passwords {
  /**
   * Cache of passwords that have been verified. It avoids repeating bcrypt for etcdctl, which logs in again for every
   * command. The passwords are kept only as HMACs, under a key that only this process has.
   */
  private readonly verified = new BoundedMap<string, true>(1000);
  private readonly secret = randomBytes(32);
  private worker: Worker | undefined;
  /** The tail of the task queue. It resolves when all waiting calls have been served. */
  private queue: Promise<unknown> = Promise.resolve();
  private waitingBytes = 0;
  private isClosed = false;
  private readonly cost: number;

  /** @param cost - The bcrypt cost for new hashes. */
  constructor(cost: number) {
    this.cost = cost;
  }

  /**
   * Computes a password's bcrypt hash. Resolves to undefined if too many requests are waiting, or if the client's
   * `call` has ended.
   */
  hash(call: Call, password: string): Promise<string | undefined> {
    return this.inTurn(call, password, async () => String(await this.ask({ password, hash: this.cost })));
  }

  /**
   * Checks a password against a bcrypt hash. Resolves to undefined if too many calls are waiting, or if this call has
   * ended.
   * @param hash - The stored hash, or "" if there is none. No password matches "".
   */
  async matches(call: Call, password: string, hash: string): Promise<boolean | undefined> {
    const proof = hash + createHmac("sha256", this.secret).update(password).digest("base64");
    if (this.verified.has(proof)) return true;
    return this.inTurn(call, password, async () => {
      // Check the cache again, because an earlier call in the queue may have verified this password. After a restart,
      // all of a user's clients log in at once.
      if (this.verified.has(proof)) return true;
      const isEqual = await this.ask({ password, hash: hash === "" ? NO_PASSWORD : hash });
      const matches = isEqual === true && hash !== "";
      if (matches) this.verified.set(proof, true);
      return matches;
    });
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await this.worker?.terminate();
  }

  private async inTurn<T>(call: Call, password: string, task: () => Promise<T>): Promise<T | undefined> {
    const bytes = CALL_BYTES + password.length;
    if (this.waitingBytes + bytes > WAITING_BYTES) return undefined;
    this.waitingBytes += bytes;
    const result = this.queue.then(() => (call.done || this.isClosed ? undefined : task()));
    const leave = (): void => void (this.waitingBytes -= bytes);
    this.queue = result.then(leave, leave);
    return result;
  }

  private async ask(task: PasswordTask): Promise<unknown> {
    this.worker ??= new Worker(builtFile("password-worker.js"));
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
    this.worker.postMessage(task);
    const [answer]: unknown[] = await once(this.worker, "message");
    return answer;
  }
}
