/**
 * Messages of y-websocket and hocuspocus clients (y-protocols 1.0.7, hocuspocus 4.8.0). A message begins with its type;
 * those of hocuspocus have an address before it, the name of the document.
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

/** Types of sync messages. Only our client sends `part`: bytes that precede those of its next update or step 2. */
export const SYNC = { step1: 0, step2: 1, update: 2, part: 100 } as const;

/** Types of authentication messages. */
export const AUTH = { token: 0, denied: 1, granted: 2 } as const;
/** The only one of y-websocket, which prints its reason as a warning. */
export const PERMISSION_DENIED = 0;

/** An update without structs and deletions. */
const EMPTY_UPDATE_BYTES = 2;

export function isEmptyUpdate(update: Uint8Array): boolean {
  return update.length === EMPTY_UPDATE_BYTES && update[0] === 0 && update[1] === 0;
}

const syncCodec = struct<{
  readonly message: number;
  readonly type: number;
  readonly payload: Uint8Array;
}>({ message: uint, type: uint, payload: bytes });
const awarenessCodec = struct<{ readonly message: number; readonly update: Uint8Array }>({
  message: uint,
  update: bytes,
});
const authCodec = struct<{
  readonly message: number;
  readonly type: number;
  readonly reason: string;
}>({ message: uint, type: uint, reason: text });

/** @param payload - A state vector for step 1, otherwise an update. */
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

/** @param reason - Or the scope: `readonly` or `read-write`. */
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
