/**
 * Checks for the options of public calls (docs/reference/conventions.md). TypeScript finds a misspelled option only in
 * an object literal, and JavaScript never does. Without these checks the option would be ignored without a word.
 */

import { didYouMean } from "./suggest.ts";

/** Has a key for each option of a call. With this type, the compiler checks that the list is complete. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/**
 * Rejects options that a call does not know.
 * @param known - An object with a key for each option: its {@link OptionNames}, or its defaults.
 * @param owner - The name of the option whose value is checked, such as `tls`, if these options are nested in others.
 * @throws TypeError that names the unknown option, suggests the nearest known one, and lists them all.
 */
export function checkOptionNames(options: unknown, known: object, owner?: string): void {
  // This also rejects built-in objects, such as a signal that was passed in place of `{ signal }`.
  if (!isRecord(options)) {
    const names = Object.keys(known).join(", ");
    throw new TypeError(`${owner ?? "the options"} must be an object; its properties are: ${names}`);
  }
  for (const name of Object.keys(options)) {
    if (Object.hasOwn(known, name)) continue;
    const names = Object.keys(known);
    // A duration without its unit is the most common slip, but `ttl` is too short to count as similar to `ttlMs`.
    const advice = names.includes(`${name}Ms`)
      ? ` (did you mean ${name}Ms, in milliseconds?)`
      : didYouMean(name, names);
    const path = owner === undefined ? name : `${owner}.${name}`;
    throw new TypeError(`${path} is not an option${advice}; the options are: ${names.join(", ")}`);
  }
}

/**
 * Checks the names of the given options, and fills in the defaults of those that are left out or `undefined`.
 * @param others - An object with a key for each option that has no default.
 * @param owner - As for {@link checkOptionNames}.
 * @throws TypeError if an option is unknown, or has another type than its default.
 */
export function withDefaults<Defaults extends object, Given extends object>(
  defaults: Defaults,
  given: Given,
  others: object = {},
  owner?: string,
): Defaults & Given {
  checkOptionNames(given, { ...others, ...defaults }, owner);
  const defined = Object.entries(given).filter(([, value]) => value !== undefined);
  // The entries are those of `given`, and one that is `undefined` reads the same when it is absent.
  const all = { ...defaults, ...(Object.fromEntries(defined) as Given) };
  checkTypes(all, defaults, owner);
  return all;
}

/**
 * Checks that each setting whose default is a number, a string or a flag has the same type.
 * @param owner - As for {@link checkOptionNames}.
 * @throws TypeError that names the setting, also if it is missing or NaN.
 */
export function checkTypes(settings: object, defaults: object, owner?: string): void {
  for (const [name, usual] of Object.entries(defaults)) {
    const [value, type] = [Reflect.get(settings, name) as unknown, typeof usual];
    if (!/number|string|boolean/.test(type) || (typeof value === type && !Number.isNaN(value))) continue;
    const path = owner === undefined ? name : `${owner}.${name}`;
    throw new TypeError(`${path} is ${shownValue(value)}, but must be a ${type}`);
  }
}

/**
 * Checks an option that counts something, such as milliseconds or bytes. An option that was left out passes.
 * @throws TypeError if the value is not a number, or RangeError if it is not a whole number from `least` to `most`.
 */
export function checkWholeNumber(name: string, value: unknown, least: number, most?: number): void {
  if (value === undefined) return;
  const isNumber = typeof value === "number";
  if (isNumber && Number.isSafeInteger(value) && value >= least && value <= (most ?? value)) return;
  const range = most === undefined ? `of at least ${least}` : `from ${least} to ${most}`;
  const message = `${name} is ${shownValue(value)}, but must be a whole number ${range}`;
  throw isNumber ? new RangeError(message) : new TypeError(message);
}

/** @throws TypeError if an argument or an option is not a string. */
export function checkText(name: string, value: unknown): void {
  if (typeof value !== "string") throw new TypeError(`${name} is ${shownValue(value)}, but must be a string`);
}

/** @throws TypeError if an argument or an option is not a function, as when the options were passed in its place. */
export function checkFunction(name: string, value: unknown): void {
  if (typeof value !== "function") throw new TypeError(`${name} is ${shownValue(value)}, but must be a function`);
}

/** @throws TypeError unless an option is missing, true or false. */
export function checkFlag(name: string, value: unknown): void {
  if (value === undefined || typeof value === "boolean") return;
  throw new TypeError(`${name} is ${shownValue(value)}, but must be true or false`);
}

/** @throws TypeError unless an option is missing or one of the choices. */
export function checkChoice(name: string, value: unknown, choices: readonly unknown[]): void {
  if (value === undefined || choices.includes(value)) return;
  throw new TypeError(`${name} is ${shownValue(value)}, but must be one of: ${choices.join(", ")}`);
}

/** Formats a wrong value for an error message. The quotes show that "500" from an environment variable is a string. */
export function shownValue(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "function") return "a function";
  return typeof value === "object" && value !== null ? "an object" : String(value);
}

/**
 * Rejects options that were passed to a call which has none, although its neighbours do.
 * @param extra - The arguments after the call's last parameter. Those that `Array.map` adds are no options, and pass.
 * @throws TypeError that ends with `advice`.
 */
export function refuseOptions(extra: readonly unknown[], advice: string): void {
  if (extra.some(isRecord)) throw new TypeError(`this call takes no options: ${advice}`);
}

function isRecord(value: unknown): value is object {
  const tag = Object.prototype.toString.call(value);
  return tag === "[object Object]" || tag === "[object Module]";
}
