/**
 * Rebuilds the sessions of Apache ZooKeeper. Its files hold only each session's id and timeout, because it computes the
 * password from the id. We compute the same password, so that the session's client can reconnect after a conversion.
 */

import type { SessionId } from "../state/session-id.ts";
import { IMPORTED, type Session } from "../state/sessions.ts";

/** ZooKeeper seeds `java.util.Random` with the session id XOR this constant. */
const SECRET = 0xb341_5c00n;
/** The parameters of that generator, as Java's documentation specifies them. */
const MULTIPLIER = 0x5_deec_e66dn;
const INCREMENT = 11n;
const STATE_BITS = 48;

/**
 * Returns the sessions in the order of their ids, which is the same on all servers.
 * @param timeouts - Each session's timeout in milliseconds.
 */
export function importedSessions(timeouts: ReadonlyMap<SessionId, number>): readonly Session[] {
  const unused = { connection: 0, renewals: 0, renewedMs: 0, server: IMPORTED };
  return Array.from(timeouts, ([id, timeoutMs]) => {
    return { id, timeoutMs, password: passwordOf(id), ...unused };
  }).toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

function passwordOf(id: SessionId): string {
  const password = Buffer.alloc(16);
  let state = BigInt(id) ^ SECRET ^ MULTIPLIER;
  for (let at = 0; at < password.length; at += 4) {
    state = BigInt.asUintN(STATE_BITS, state * MULTIPLIER + INCREMENT);
    password.writeUInt32LE(Number(state >> 16n), at);
  }
  return password.toString("latin1");
}
