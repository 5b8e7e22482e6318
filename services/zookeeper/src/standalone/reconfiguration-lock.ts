/**
 * One reconfiguration at a time in the whole ensemble, since each consists of several entries of the log. The lock is a
 * session without a client: the oldest such session holds it. If its server fails, the session expires.
 */

import { randomBytes } from "node:crypto";

import { type Group, HostError } from "@quorate/host";

import { encodeOrigin, encodeServerCommand, requestCommand } from "../tree/commands.ts";
import { Code } from "../tree/errors.ts";
import { CLOSE_SESSION, type StoreResult, type ZooKeeperStore } from "../tree/store.ts";
import { retrying } from "./member-changes.ts";

/** In place of the name of a server, which begins with a digit. */
const MARK = "reconfig";
/** Longer than a reconfiguration that waits for new participants. */
const LOCK_MS = 30_000;
const PASSWORD_BYTES = 16;

/**
 * Runs `change` when `store` contains all earlier reconfigurations, unless another one is in progress.
 * @param change - Its argument throws a HostError if the lock has expired in `store`, as after a pause of this server.
 */
export async function exclusively(
  group: Group<StoreResult>,
  store: ZooKeeperStore,
  change: (checkLock: () => void) => Promise<Code>,
): Promise<Code> {
  const password = randomBytes(PASSWORD_BYTES).toString("latin1");
  const open = { type: "open", timeoutMs: LOCK_MS, password, server: MARK } as const;
  const { id, connection } = (await group.execute(encodeServerCommand(open))).session!;
  const checkLock = (): void => {
    if (store.sessions.get(id) !== undefined) return;
    throw new HostError({ code: "changeRefused", problem: "outdated", node: undefined });
  };
  try {
    await group.read("linearizable");
    const isTaken = store.sessions.all().some((other) => other.server === MARK && other.id < id);
    return isTaken ? Code.reconfigInProgress : await change(checkLock);
  } finally {
    const origin = encodeOrigin({ session: id, connection, enforcesQuotas: false, identities: [] });
    const close = requestCommand(origin, CLOSE_SESSION, new Uint8Array(0));
    await retrying(group, () => group.execute(close));
  }
}
