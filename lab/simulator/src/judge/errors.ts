/** The errors for a malformed history that a user supplies. */

import { unreachable } from "@quorate/kernel";

/**
 * The location of an error in a history. It has the operation's index, counted from 0. For input with lines, it also
 * has the line number, counted from 1.
 */
export interface HistoryPosition {
  readonly operation: number;
  readonly line?: number;
}

export type HistoryFault =
  /** The text, or one of its lines, is not JSON. */
  | { readonly code: "malformedJson"; readonly place?: HistoryPosition }
  | { readonly code: "notAHistory"; readonly found: string }
  | { readonly code: "notAnOperation"; readonly place: HistoryPosition; readonly found: string }
  | {
      readonly code: "badField";
      readonly place: HistoryPosition;
      readonly field: string;
      readonly expected: string;
      readonly found: string;
    }
  | { readonly code: "tooLarge"; readonly what: "characters" | "operations"; readonly limit: number };

/** Thrown for an invalid history. `fault` says what is wrong and where. */
export class HistoryError extends Error {
  override readonly name = "HistoryError";
  readonly fault: HistoryFault;

  constructor(fault: HistoryFault) {
    super(describe(fault));
    this.fault = fault;
  }

  get code(): HistoryFault["code"] {
    return this.fault.code;
  }
}

function describe(fault: HistoryFault): string {
  switch (fault.code) {
    case "malformedJson":
      return fault.place === undefined
        ? "the history begins like a JSON array but is invalid"
        : `${at(fault.place)}: not JSON; use an array of operations, or one operation per line`;
    case "notAHistory":
      return `a history must be a string or an array of operations, not ${fault.found}`;
    case "notAnOperation":
      return `${at(fault.place)}: an operation must be an object, not ${fault.found}`;
    case "badField":
      return `${at(fault.place)}: "${fault.field}" must be ${fault.expected}, not ${fault.found}`;
    case "tooLarge":
      return `the history has more than ${fault.limit} ${fault.what}; split it, or raise the limit`;
    default:
      return unreachable(fault);
  }
}

function at({ line, operation }: HistoryPosition): string {
  return line === undefined ? `operation ${operation}` : `line ${line}`;
}

/** A short description of any value. */
export function kindOf(value: unknown): string {
  if (value === undefined) return "missing";
  if (value === null) return "null";
  if (Array.isArray(value)) return "an array";
  if (typeof value === "object") return "an object";
  if (typeof value === "string") return JSON.stringify(value.length > 40 ? `${value.slice(0, 40)}…` : value);
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  return `a ${typeof value}`;
}
