/** The keyring file and the tags file, in Serf's formats. */

import { messageOf } from "@quorate/kernel";
import fs from "node:fs";

import type { Tags } from "@quorate/gossip";
import { readTextFile } from "@quorate/net/text-file";
import { replaceFile } from "@quorate/storage";

import { Keyring, KeyringError } from "../wire/keyring.ts";

/** A request, a file or a setting that the agent cannot accept. */
export class AgentError extends Error {
  override readonly name = "AgentError";
}

const SECRET_MODE = 0o600;

/**
 * Parses an encryption key in base64.
 * @throws AgentError if the key does not have 16, 24 or 32 bytes. The error message does not reveal the key.
 */
export function parseKey(text: string): Uint8Array {
  const key = decodeBase64(text);
  if (key === undefined) throw new AgentError("the key is not base64");
  if (![16, 24, 32].includes(key.length)) {
    throw new AgentError(`the key has ${key.length} bytes; it must have 16, 24 or 32`);
  }
  return key;
}

/**
 * Decodes base64 strictly. Returns undefined for invalid input, where Node's own decoder would silently skip
 * characters.
 */
export function decodeBase64(text: string): Uint8Array | undefined {
  const bytes = new Uint8Array(Buffer.from(text, "base64"));
  return bytes.toBase64() === text ? bytes : undefined;
}

/**
 * Reads keys in base64, the primary key first: a JSON array as in Serf, or a single key.
 * @throws AgentError
 */
export function readKeyring(path: string): Keyring {
  const text = readFile(path).trim();
  const keys = text.startsWith("[") ? parseJson(path, text) : [text];
  if (!Array.isArray(keys) || !keys.every((key) => typeof key === "string")) {
    throw new AgentError(`${path} is not a JSON array of keys`);
  }
  try {
    return new Keyring(keys.map(parseKey));
  } catch (error) {
    if (error instanceof AgentError || error instanceof KeyringError) {
      throw new AgentError(`${path}: ${error.message}`);
    }
    throw error;
  }
}

/**
 * Replaces the keyring file with the given keys.
 * @throws the system's error.
 */
export function writeKeyring(path: string, keyring: Keyring): void {
  replaceFile(
    path,
    JSON.stringify(
      keyring.list().map((key) => key.toBase64()),
      undefined,
      2,
    ),
    SECRET_MODE,
  );
}

/** Reads a JSON object of strings. Returns undefined if there is no file. @throws AgentError */
export function readTags(path: string): Tags | undefined {
  if (!fs.existsSync(path)) return undefined;
  const tags = parseJson(path, readFile(path));
  const fine =
    typeof tags === "object" && tags !== null && Object.values(tags).every((value) => typeof value === "string");
  if (!fine) throw new AgentError(`${path} is not a JSON object of strings`);
  // The cast is safe because the shape was just checked.
  return tags as Tags;
}

/**
 * Replaces the tags file with the given tags.
 * @throws the system's error.
 */
export function writeTags(path: string, tags: Tags): void {
  replaceFile(path, JSON.stringify(tags, undefined, 2), SECRET_MODE);
}

function readFile(path: string): string {
  try {
    return readTextFile(path);
  } catch (error) {
    const reason = messageOf(error);
    throw new AgentError(`cannot read ${path}: ${reason}`);
  }
}

function parseJson(path: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // Do not pass on the parser's error, because it quotes the text, which may contain a key.
    throw new AgentError(`${path} is not valid JSON`);
  }
}
