/**
 * Parses the parameters of JSON-RPC calls. On invalid input, each function throws an error that names the parameter.
 */

import { Address, hexToBytes } from "@ethereumjs/util";

import type { Hex } from "../execution/transactions.ts";
import { invalidParams } from "./errors.ts";

export type Fields = Readonly<Record<string, unknown>>;

const MAX_WORD = 2n ** 256n;

/** Parses a JSON-RPC quantity, which is a hexadecimal number such as `0x10`. A plain JSON number is accepted too. */
export function quantity(value: unknown, name: string): bigint {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return BigInt(value);
  if (typeof value !== "string" || !/^0x[0-9a-f]+$/i.test(value)) {
    throw invalidParams(`invalid ${name}: a number must be hexadecimal, such as 0x10`);
  }
  const number = BigInt(value);
  if (number >= MAX_WORD) throw invalidParams(`invalid ${name}: the number exceeds 256 bits`);
  return number;
}

/**
 * Parses hexadecimal bytes.
 * @param length - The required number of bytes. If undefined, any length is accepted.
 */
export function bytes(value: unknown, name: string, length?: number): Uint8Array {
  if (typeof value !== "string" || value.length % 2 === 1 || !/^0x[0-9a-f]*$/i.test(value)) {
    throw invalidParams(`invalid ${name}: bytes must be hexadecimal, with two digits each`);
  }
  const result = hexToBytes(value as Hex);
  if (length !== undefined && result.length !== length) {
    throw invalidParams(`invalid ${name}: it has ${result.length} bytes and must have ${length}`);
  }
  return result;
}

export function address(value: unknown, name: string): Address {
  return new Address(bytes(value, name, 20));
}

/** Parses a 32-byte hash, and returns it in lower case. */
export function hash(value: unknown, name: string): Hex {
  bytes(value, name, 32);
  // The casts are safe because `bytes` has just validated the value.
  return (value as string).toLowerCase() as Hex;
}

export function fields(value: unknown, name: string): Fields {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw invalidParams(`invalid ${name}: it must be an object`);
  }
  return value as Fields;
}

/**
 * Parses an optional object of options. An unknown option is an error, so that it is not silently ignored, unless its
 * value is null.
 */
export function options(value: unknown, name: string, known: readonly string[]): Fields {
  const given = optional(fields, value, name) ?? {};
  const unknown = Object.keys(given).find((key) => given[key] !== null && !known.includes(key));
  if (unknown === undefined) return given;
  const others = known.length === 0 ? "" : `; supported are ${known.join(", ")}`;
  throw invalidParams(`invalid ${name}: "${unknown}" is not supported${others}`);
}

export function flag(value: unknown, name: string): boolean {
  if (typeof value !== "boolean") throw invalidParams(`invalid ${name}: it must be true or false`);
  return value;
}

export function list(value: unknown, name: string, limit: number): readonly unknown[] {
  if (!Array.isArray(value)) throw invalidParams(`invalid ${name}: it must be a list`);
  if (value.length > limit) throw invalidParams(`invalid ${name}: more than ${limit} items`);
  return value;
}

/** Applies `read` to a value that may be missing. */
export function optional<T>(read: (value: unknown, name: string) => T, value: unknown, name: string): T | undefined {
  return value === undefined || value === null ? undefined : read(value, name);
}

/** Returns the parameter at `index`, and throws if it is missing. */
export function required(params: readonly unknown[], index: number): unknown {
  const value = params[index];
  if (value === undefined || value === null) {
    throw invalidParams(`missing value for required argument ${index}`);
  }
  return value;
}

/**
 * Like {@link quantity}, but returns a `number` and also accepts a decimal string, which some clients send to
 * development chains.
 */
export function wholeNumber(value: unknown, name: string): number {
  const isDecimal = typeof value === "string" && /^\d+$/.test(value);
  const number = isDecimal ? Number(value) : Number(quantity(value, name));
  if (!Number.isSafeInteger(number)) throw invalidParams(`invalid ${name}: the number is too large`);
  return number;
}
