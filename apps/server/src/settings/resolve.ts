/**
 * Finds the value of each setting. Flags come first, then environment variables, then the configuration file, and
 * finally the default. The error for an invalid value names its source and the allowed values.
 */

import { didYouMean } from "@quorate/kernel";
import { readTextFile } from "@quorate/net/text-file";
import { reasonOf, ServerError, type Setting, type SettingTable } from "@quorate/service/settings";

import { kebab, settingTable, variableOf } from "./table.ts";

/** The sources of settings. */
export interface Sources {
  /** The command-line flags by setting name. Each value is a string, or true for a switch. */
  readonly flags: object;
  readonly environment?: Readonly<Partial<Record<string, string>>>;
  /** Path of the configuration file. */
  readonly file?: string | undefined;
  /**
   * Default flags supplied by the code that starts the node. Explicit flags, environment variables and the
   * configuration file all override them.
   */
  readonly presets?: Readonly<Record<string, unknown>>;
}

export interface Resolved<T> {
  readonly values: T;
  /**
   * Returns the source of a value for messages: `--name`, `QUORATE_NAME`, `"name" in quorate.json`
   * or `--name (by default)`.
   */
  readonly sourceOf: (name: keyof T) => string;
  /** Whether a flag, a variable or the configuration file contains the setting. */
  readonly given: (name: keyof T) => boolean;
}

/**
 * Resolves and validates the settings of a table. `fallbacks` override the table's defaults.
 * @throws ServerError for the first setting that is invalid or missing.
 */
export function resolveSettings<T extends object>(
  table: SettingTable<T>,
  { flags, environment = {}, file, presets = {} }: Sources,
  fallbacks?: Readonly<Partial<T>>,
): Resolved<T> {
  if (file === undefined) refuseEmpty("QUORATE_CONFIG", environment);
  const path = file ?? environment["QUORATE_CONFIG"] ?? "";
  const config = path === "" ? {} : readConfig(path);
  const sources = new Map<keyof T, string>();
  const values: Partial<T> = {};
  // The cast is needed because `Object.keys` returns plain strings.
  for (const name of Object.keys(table) as (keyof T & string)[]) {
    const preset = name in presets ? { source: `--${kebab(name)}`, value: presets[name] } : undefined;
    const found = find(name, { flags, environment, config, path }) ?? preset;
    if (found === undefined) {
      // The default of a number is harmless, while that of a list, a file or a switch may be a cluster of one, or a
      // missing protection.
      if (typeof table[name].fallback !== "number") refuseEmpty(variableOf(name), environment);
      values[name] = fallbacks?.[name] ?? defaultOf(name, table[name]);
    } else {
      sources.set(name, found.source);
      values[name] = check(table[name], found);
    }
  }
  return {
    // The cast is safe because the loop has assigned every setting.
    values: values as T,
    sourceOf: (name) => sources.get(name) ?? `--${kebab(String(name))} (by default)`,
    given: (name) => sources.has(name),
  };
}

interface Found {
  readonly source: string;
  readonly value: unknown;
}

interface Places {
  readonly flags: object;
  readonly environment: Readonly<Partial<Record<string, string>>>;
  readonly config: Readonly<Record<string, unknown>>;
  /** The path that `config` was read from. */
  readonly path: string;
}

function find(name: string, { flags, environment, config, path }: Places): Found | undefined {
  const flag = (flags as Readonly<Partial<Record<string, unknown>>>)[name];
  if (flag !== undefined) return { source: `--${kebab(name)}`, value: flag };
  const variable = variableOf(name);
  const value = environment[variable];
  // An empty variable does not override the configuration file.
  if (value !== undefined && value !== "") return { source: variable, value };
  if (Object.hasOwn(config, name)) return { source: `"${name}" in ${path}`, value: config[name] };
  return undefined;
}

/** An empty variable usually comes from a template whose value is missing. */
function refuseEmpty(variable: string, environment: Places["environment"]): void {
  if (environment[variable] !== "") return;
  const reason = `${variable} is empty: give it a value, or unset it to use the default`;
  throw new ServerError({ code: "settings", reason });
}

function check<T>({ allowed, parse }: Setting<T>, { source, value }: Found): T {
  const parsed = parse(value);
  if ("value" in parsed) return parsed.value;
  const detail = parsed.reason === "" ? "" : `; ${parsed.reason}`;
  throw new ServerError({ code: "setting", source, value, allowed: allowed + detail });
}

function defaultOf<T>(name: string, setting: Setting<T>): T {
  // Test whether the property exists, because a default may be `undefined`.
  if ("fallback" in setting) return setting.fallback;
  const places = `--${kebab(name)}, ${variableOf(name)} or "${name}" in the configuration file`;
  throw new ServerError({ code: "usage", reason: `${places} is missing: ${setting.allowed}` });
}

function readConfig(path: string): Readonly<Record<string, unknown>> {
  const text = readText(path, "the configuration file");
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new ServerError({ code: "settings", reason: `${path} is not JSON: ${reasonOf(error)}` });
  }
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    const reason = `${path} must be a JSON object with settings, {"portBase": 7500, …}`;
    throw new ServerError({ code: "settings", reason });
  }
  checkNames(value, path);
  // The cast is safe: the checks above showed that this is an object whose keys are settings.
  return value as Readonly<Record<string, unknown>>;
}

/**
 * Checks that every key is the name of a setting.
 * @throws ServerError for the first unknown key.
 */
export function checkNames(values: object, source: string): void {
  const key = Object.keys(values).find((name) => !Object.hasOwn(settingTable, name));
  if (key === undefined) return;
  const hint = didYouMean(key, Object.keys(settingTable));
  throw new ServerError({ code: "settings", reason: `"${key}" in ${source} is not a setting${hint}` });
}

/**
 * Reads a text file.
 * @param read - Replaces the reader of UTF-8, for a format with another encoding.
 * @throws ServerError with `what` and the path in its message, if the file cannot be read.
 */
export function readText(path: string, what: string, read: (path: string) => string = readTextFile): string {
  try {
    return read(path);
  } catch (error) {
    throw new ServerError({ code: "settings", reason: `cannot read ${what}: ${reasonOf(error)}` });
  }
}

/** @throws ServerError if the election timeout is too short for the heartbeat interval. */
export function checkTimes({
  values: { electionMs, heartbeatMs },
  sourceOf,
}: Resolved<{ readonly electionMs: number; readonly heartbeatMs: number }>): void {
  if (electionMs >= 3 * heartbeatMs) return;
  const allowed = `at least 3 times the ${heartbeatMs} of ${sourceOf("heartbeatMs")}`;
  const source = sourceOf("electionMs");
  throw new ServerError({ code: "setting", source, value: electionMs, allowed });
}
