/** Hashes and checks passwords in a thread, so that the node stays responsive. Each takes some 50 ms. */

import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { Worker } from "node:worker_threads";

import type { ServerCall } from "@quorate/grpc";
import { BoundedMap } from "@quorate/kernel";

import type { PasswordTask } from "./password-worker.ts";

/** Memory for waiting calls: each counts as its password and {@link CALL_BYTES}. */
const WAITING_BYTES = 128 << 20;
const CALL_BYTES = 1024;
/** Checked for unknown users, so that the response takes as long as for known ones. */
const NO_PASSWORD = "$2b$10$UJ3oeQyWb8I9ARtYH1dFaONYzKx0UgfY0HZc3cOS2gusHYkcUjaGm";

type Call = Pick<ServerCall, "done">;

export class Passwords {
  /** Correct passwords, since etcdctl logs in for each command. They are hashed with a key that only this process has. */
  private readonly proven = new BoundedMap<string, true>(1000);
  private readonly secret = randomBytes(32);
  private worker: Worker | undefined;
  /** Resolves when all waiting calls have had their turn. */
  private queue: Promise<unknown> = Promise.resolve();
  private waitingBytes = 0;
  private isClosed = false;
  private readonly cost: number;

  /** @param cost - Of bcrypt, for new hashes. */
  constructor(cost: number) {
    this.cost = cost;
  }

  /** The bcrypt hash of a password; undefined if too many calls wait, or this one has ended. */
  hash(call: Call, password: string): Promise<string | undefined> {
    return this.inTurn(call, password, async () =>
      String(await this.ask({ password, hash: this.cost })),
    );
  }

  /** @param hash - "" for none, which no password matches. Undefined as for {@link hash}. */
  async matches(call: Call, password: string, hash: string): Promise<boolean | undefined> {
    const proof = hash + createHmac("sha256", this.secret).update(password).digest("base64");
    if (this.proven.has(proof)) return true;
    return this.inTurn(call, password, async () => {
      // After a restart, all clients of a user log in at once.
      if (this.proven.has(proof)) return true;
      const isEqual = await this.ask({ password, hash: hash === "" ? NO_PASSWORD : hash });
      const matches = isEqual === true && hash !== "";
      if (matches) this.proven.set(proof, true);
      return matches;
    });
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await this.worker?.terminate();
  }

  private async inTurn<T>(
    call: Call,
    password: string,
    task: () => Promise<T>,
  ): Promise<T | undefined> {
    const bytes = CALL_BYTES + password.length;
    if (this.waitingBytes + bytes > WAITING_BYTES) return undefined;
    this.waitingBytes += bytes;
    const result = this.queue.then(() => (call.done || this.isClosed ? undefined : task()));
    const leave = (): void => void (this.waitingBytes -= bytes);
    this.queue = result.then(leave, leave);
    return result;
  }

  private async ask(task: PasswordTask): Promise<unknown> {
    this.worker ??= new Worker(new URL("password-worker.js", import.meta.url));
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
    this.worker.postMessage(task);
    const [answer]: unknown[] = await once(this.worker, "message");
    return answer;
  }
}
