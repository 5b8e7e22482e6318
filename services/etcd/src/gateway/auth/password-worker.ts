/** A thread that computes bcrypt hashes, which take some 50 ms each. */

import { parentPort } from "node:worker_threads";

import { compareSync, hashSync } from "bcryptjs";

export interface PasswordTask {
  readonly password: string;
  /** Checks the password with this hash; without it, a new hash is computed. */
  readonly hash?: string;
}

/** Cost factor of bcrypt, as in etcd. */
const COST = 10;
const port = parentPort!;

// Only `Passwords` sends messages.
port.on("message", ({ password, hash }: PasswordTask) => {
  const result = hash === undefined ? hashSync(password, COST) : compareSync(password, hash);
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  port.postMessage(result);
});
