/**
 * How a protocol's values are shown as text, on one line each. Transcripts, simulator traces and the model checker's
 * counterexamples all use this format.
 */

import type { Process, Vocabulary } from "./process.ts";

/**
 * Formats a protocol's values as short, stable texts without line breaks. The functions must not throw or change their
 * arguments.
 */
export interface Format<V extends Vocabulary, P extends Process<V>> {
  /** Formats a message, such as `append t1 after 1@1 [x] commit 1`. Scripts select messages by the first word. */
  message(message: V["Message"]): string;
  record(record: V["Record"]): string;
  /** Formats a request exactly as a script would write it. */
  request(request: V["Request"]): string;
  response(response: V["Response"]): string;
  output(output: V["Output"]): string;
  note(note: V["Note"]): string;
  /** Summarises a process's state for a trace. Include only the fields whose changes matter to the reader. */
  state(process: P): string;
}

const MAX_DEPTH = 3;
const MAX_ITEMS = 8;

/** Formats any plain data that has no notation of its own: the `type` first, then the other fields. */
export function plainText(value: unknown): string {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return show(value, 0);
  const { type, ...rest } = value as { readonly [field: string]: unknown };
  const fields = Object.entries(rest).filter(([, each]) => each !== undefined);
  const words = fields.map(([name, each]) => `${name}=${show(each, 1)}`);
  if (type !== undefined) words.unshift(show(type, 1));
  return words.join(" ");
}

function show(value: unknown, depth: number): string {
  if (typeof value === "string") return value;
  if (value instanceof Uint8Array) return bytesText(value);
  if (value === undefined) return "nothing";
  if (typeof value === "bigint") return value.toString();
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (depth >= MAX_DEPTH) return "…";
  if (value instanceof Map) {
    return list(
      [...value].map(([key, each]) => `${String(key)}:${show(each, depth + 1)}`),
      "{}",
    );
  }
  if (value instanceof Set)
    return list(
      [...value].map((each) => show(each, depth + 1)),
      "{}",
    );
  if (Array.isArray(value))
    return list(
      value.map((each) => show(each, depth + 1)),
      "[]",
    );
  const fields = Object.entries(value).filter(([, each]) => each !== undefined);
  return list(
    fields.map(([name, each]) => `${name}:${show(each, depth + 1)}`),
    "{}",
  );
}

function list(words: readonly string[], [open, close]: string): string {
  const left = words.length - MAX_ITEMS;
  const shown = left > 0 ? [...words.slice(0, MAX_ITEMS), `and ${left} more`] : words;
  return `${open}${shown.join(" ")}${close}`;
}

/** Shows up to 32 bytes of printable ASCII as text. For any other input it shows only the length. */
export function bytesText(bytes: Uint8Array): string {
  if (bytes.length > 32) return `${bytes.length} bytes`;
  let text = "";
  for (const byte of bytes) {
    if (byte < 0x20 || byte > 0x7e) return `${bytes.length} bytes`;
    text += String.fromCharCode(byte);
  }
  return text;
}
