/** A thread that computes bcrypt hashes, which take some 50 ms each. */

import { parentPort } from "node:worker_threads";

import { compareSync, hashSync } from "bcryptjs";

export interface PasswordTask {
  readonly password: string;
  /** The bcrypt hash to check the password against. A number instead requests a new hash with that cost. */
  readonly hash: string | number;
}

const port = parentPort!;

// The message needs no validation, because only the `Passwords` class sends to this thread.
port.on("message", ({ password, hash }: PasswordTask) => {
  const result = typeof hash === "number" ? hashSync(password, hash) : compareSync(password, hash);
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  port.postMessage(result);
});
