/**
 * Histories of a key-value store: calls with their clients, times and results. Written as a JSON
 * array of operations or as one operation a line, in any order.
 *
 * The parser validates the fields that affect the result, and ignores all others.
 */

import { withDefaults } from "@quorate/kernel";

import { HistoryError, kindOf, type HistoryPosition } from "./errors.ts";
import type { Value } from "./models/key-value.ts";

/**
 * The outcome of an operation. `ok` means that it completed, and `fail` that it definitely had no effect. `info` means
 * that the outcome is unknown: it may take effect at any time after its call, or never.
 */
export type Status = "ok" | "fail" | "info";

/** Fields of all operations. */
export interface Timing {
  /** Identifies the client. It may be any text, and does not affect the verdict. */
  readonly client?: unknown;
  readonly key: string;
  /**
   * A time just before the request was sent. It is an integer, and all clients must use the same clock. Times beyond
   * 2^53 are rounded. That may make operations seem to overlap, but never makes a legal history illegal.
   */
  readonly call: number;
  /**
   * A time just after the response was received. Leave it out, or pass null, if no response came and the outcome is
   * unknown.
   */
  readonly ret?: number | null;
  /** The operation's outcome. Default: `ok`. */
  readonly status?: Status;
}

/** The request, with the result if there is one. */
export type Request =
  /** A read. `value` is the value that it returned, or null if the key was missing. */
  | { readonly type: "get"; readonly key: string; readonly value?: Value }
  | { readonly type: "put"; readonly key: string; readonly value: Value }
  | { readonly type: "del"; readonly key: string }
  | { readonly type: "append"; readonly key: string; readonly value: string }
  /**
   * A compare-and-swap. If `from` is null, it expects the key to be missing. `result` says whether the swap succeeded.
   */
  | { readonly type: "cas"; readonly key: string; readonly from: Value; readonly to: Value; readonly result?: boolean };

export type Operation = Timing & Request;

/** Size limits for histories that users supply. */
export interface Limits {
  /** Maximum length of a history as text. */
  readonly characters: number;
  readonly operations: number;
}

export const LIMITS: Limits = { characters: 1 << 28, operations: 1_000_000 };

/**
 * Reads a history from a text or from parsed values. Operations keep their order.
 *
 * @throws HistoryError that names the line and the field.
 */
/** The options that all judges of histories share. */
export interface ReadOptions {
  /** The largest history that is accepted. Default: 2^28 characters and a million operations. */
  readonly limits?: Partial<Limits>;
}

export function readHistory(input: unknown, limits: Partial<Limits> = LIMITS): readonly Operation[] {
  return readEach(input, limits, check);
}

/**
 * Reads a history from a text or an array, and converts each value into an operation with `read`.
 * @throws HistoryError that names the line, or an error of `read`.
 */
export function readEach<T>(
  input: unknown,
  given: Partial<Limits>,
  read: (value: unknown, place: HistoryPosition) => T,
): readonly T[] {
  const limits = withDefaults(LIMITS, given, {}, "limits");
  const { values, lines } = typeof input === "string" ? parse(input, limits) : { values: input };
  if (!Array.isArray(values)) throw new HistoryError({ code: "notAHistory", found: kindOf(values) });
  if (values.length > limits.operations) throw tooMany(limits);
  // Unlike `map`, `Array.from` also visits the holes of a sparse array.
  return Array.from<unknown, T>(values, (value, operation) => {
    const line = lines?.[operation];
    return read(value, line === undefined ? { operation } : { operation, line });
  });
}

interface Parsed {
  readonly values: unknown;
  /** The line number of each value, if the text has lines. */
  readonly lines?: readonly number[];
}

function parse(text: string, limits: Limits): Parsed {
  if (text.length > limits.characters) {
    throw new HistoryError({ code: "tooLarge", what: "characters", limit: limits.characters });
  }
  if (/^\uFEFF?\s*\[/.test(text)) return { values: parseJson(text.replace(/^\uFEFF/, "")) };
  const values: unknown[] = [];
  const lines: number[] = [];
  let start = text.startsWith("\uFEFF") ? 1 : 0;
  for (let line = 1; start <= text.length; line++) {
    const newline = text.indexOf("\n", start);
    const end = newline < 0 ? text.length : newline;
    const content = text.slice(start, end).trim();
    start = end + 1;
    if (content === "") continue;
    if (values.length === limits.operations) throw tooMany(limits);
    values.push(parseJson(content, { operation: values.length, line }));
    lines.push(line);
  }
  return { values, lines };
}

function parseJson(text: string, place?: HistoryPosition): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new HistoryError(place === undefined ? { code: "malformedJson" } : { code: "malformedJson", place });
  }
}

function tooMany({ operations }: Limits): HistoryError {
  return new HistoryError({ code: "tooLarge", what: "operations", limit: operations });
}

/** Unverified fields of an operation. */
type Fields = { readonly [field: string]: unknown };

function check(value: unknown, place: HistoryPosition): Operation {
  const { fields, expect, answered } = checkTiming(value, place);
  expect("key", "a string", typeof fields["key"] === "string");
  checkRequest(fields, answered, expect);
  return value as Operation; // All fields were checked.
}

type Expect = (field: string, expected: string, holds: boolean) => void;

/**
 * Validates the fields that all operations have. In the result, `answered` says whether the operation must have a
 * result.
 */
export function checkTiming(
  value: unknown,
  place: HistoryPosition,
): { readonly fields: Fields; readonly expect: Expect; readonly answered: boolean } {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new HistoryError({ code: "notAnOperation", place, found: kindOf(value) });
  }
  const fields = value as Fields; // Safe: it is an object and not an array.
  const expect: Expect = (field, expected, holds) => {
    if (holds) return;
    const found = kindOf(fields[field]);
    throw new HistoryError({ code: "badField", place, field, expected, found });
  };
  const { call, status } = fields;
  const ret = fields["ret"] ?? undefined;
  expect("call", "an integer", isTime(call));
  expect("ret", "an integer not before the call", ret === undefined || isReturn(ret, call));
  expect(
    "status",
    '"ok", "fail" or "info"',
    status === undefined || status === "ok" || status === "fail" || status === "info",
  );
  return { fields, expect, answered: ret !== undefined && (status ?? "ok") === "ok" };
}

/**
 * Validates the fields that depend on the operation's type. `answered` says whether the operation must have a result.
 */
function checkRequest({ type, value, from, to, result }: Fields, answered: boolean, expect: Expect): void {
  const scalar = "a string, a number, a boolean or null";
  switch (type) {
    case "get":
      return expect("value", scalar, isValue(value) || (!answered && value === undefined));
    case "put":
      return expect("value", scalar, isValue(value));
    case "del":
      return;
    case "append":
      return expect("value", "a string", typeof value === "string");
    case "cas":
      expect("from", scalar, isValue(from));
      expect("to", scalar, isValue(to));
      return expect("result", "true or false", !answered || typeof result === "boolean");
    default:
      return expect("type", '"get", "put", "del", "append" or "cas"', false);
  }
}

function isTime(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value);
}

function isReturn(ret: unknown, call: unknown): boolean {
  return isTime(ret) && isTime(call) && ret >= call;
}

function isValue(value: unknown): value is Value {
  switch (typeof value) {
    case "string":
    case "boolean":
      return true;
    case "number":
      return Number.isFinite(value);
    default:
      return value === null;
  }
}
