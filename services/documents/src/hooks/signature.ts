/** Signatures of HTTP calls, in the format of Standard Webhooks 1.0.0, for which most languages have a library. */

import { createHmac, randomUUID, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";

const PREFIX = "whsec_";
/** Minimum key length, as required by the Standard Webhooks specification. */
const KEY_BYTES = 24;
/** Maximum age of a signature, so that a recorded call cannot be replayed later. */
const TOLERANCE_MS = 300_000;

/**
 * Parses a signing key. A text that starts with `whsec_` is decoded as base64, and any other text is used as it is.
 * @throws RangeError if it is too short
 */
export function hookKey(text: string): Uint8Array {
  const key = text.trim();
  const bytes = key.startsWith(PREFIX) ? Buffer.from(key.slice(PREFIX.length), "base64") : Buffer.from(key);
  if (bytes.length >= KEY_BYTES) return bytes;
  throw new RangeError(`the key for hooks must have at least ${KEY_BYTES} bytes, but has ${bytes.length}`);
}

export function signedHeaders(key: Uint8Array, body: string, nowMs: number): Record<string, string> {
  const [id, seconds] = [randomUUID(), String(Math.floor(nowMs / 1000))];
  const signature = signatureOf(key, id, seconds, body);
  return { "webhook-id": id, "webhook-timestamp": seconds, "webhook-signature": signature };
}

export function isSigned(key: Uint8Array, body: string, headers: IncomingHttpHeaders, nowMs: number): boolean {
  const header = (name: string): string => String(headers[`webhook-${name}`]);
  const expected = Buffer.from(signatureOf(key, header("id"), header("timestamp"), body));
  const given = Buffer.from(header("signature"));
  const isRecent = Math.abs(nowMs - Number(header("timestamp")) * 1000) <= TOLERANCE_MS;
  return isRecent && given.length === expected.length && timingSafeEqual(given, expected);
}

function signatureOf(key: Uint8Array, id: string, seconds: string, body: string): string {
  return `v1,${createHmac("sha256", key).update(`${id}.${seconds}.`).update(body).digest("base64")}`;
}
