/**
 * The messages of y-websocket and Hocuspocus clients (y-protocols 1.0.7, Hocuspocus 4.8.0). A message begins with its
 * type. Hocuspocus puts an _address_ before that, which is the document's name.
 */

import { bytes, encode, struct, text, uint } from "@quorate/kernel";

export const MESSAGE = {
  sync: 0,
  awareness: 1,
  auth: 2,
  queryAwareness: 3,
  stateless: 5,
  close: 7,
  syncStatus: 8,
} as const;

/**
 * The types of sync messages. Only our own client sends `part`, which carries the leading bytes of its next update or
 * SyncStep2.
 */
export const SYNC = { step1: 0, step2: 1, update: 2, part: 100 } as const;

/** Types of authentication messages. */
export const AUTH = { token: 0, denied: 1, granted: 2 } as const;
/** The only type of authentication message in y-websocket. Its client prints the reason as a warning. */
export const PERMISSION_DENIED = 0;

/**
 * The reason with which the clients of a deleted document are refused. Applications compare it, so it must never
 * change.
 */
export const DELETED = "document-deleted";

/** The length of an empty update, which has no structs and no deletions. */
const EMPTY_UPDATE_BYTES = 2;

export function isEmptyUpdate(update: Uint8Array): boolean {
  return update.length === EMPTY_UPDATE_BYTES && update[0] === 0 && update[1] === 0;
}

const syncCodec = struct<{ readonly message: number; readonly type: number; readonly payload: Uint8Array }>({
  message: uint,
  type: uint,
  payload: bytes,
});
const awarenessCodec = struct<{ readonly message: number; readonly update: Uint8Array }>({
  message: uint,
  update: bytes,
});
const authCodec = struct<{ readonly message: number; readonly type: number; readonly reason: string }>({
  message: uint,
  type: uint,
  reason: text,
});

/**
 * Encodes a sync message.
 * @param payload - A state vector for a SyncStep1, and an update otherwise.
 */
export function syncMessage(type: number, payload: Uint8Array): Uint8Array {
  return encode(syncCodec, { message: MESSAGE.sync, type, payload });
}

export function awarenessMessage(update: Uint8Array): Uint8Array {
  return encode(awarenessCodec, { message: MESSAGE.awareness, update });
}

/** Maximum length of the text of a stateless message. */
export const STATELESS_UNITS: number = 1 << 20;

export function statelessMessage(payload: string): Uint8Array {
  return concat([Uint8Array.of(MESSAGE.stateless), encode(text, payload)]);
}

/** Asks a client for the awareness states that it has. */
export const QUERY_AWARENESS: Uint8Array = Uint8Array.of(MESSAGE.queryAwareness);

/** Tells a hocuspocus client whether its update was stored. */
export function syncStatus(isStored: boolean): Uint8Array {
  return Uint8Array.of(MESSAGE.syncStatus, isStored ? 1 : 0);
}

/**
 * Encodes an authentication message.
 * @param reason - The token, the reason for a denial, or the granted scope (`readonly` or `read-write`), depending on
 *   `type`.
 */
export function authMessage(type: number, reason: string): Uint8Array {
  return encode(authCodec, { message: MESSAGE.auth, type, reason });
}

export function concat(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** The prefix of messages to a hocuspocus client. */
export function addressOf(name: string): Uint8Array {
  return encode(text, name);
}
