/**
 * Settings of `quorate agent`: from flags and Serf's configuration files, merged as Serf merges
 * them. Later sources take precedence; lists are appended; tags are merged.
 */

import fs from "node:fs";
import path from "node:path";

import { readTextFile } from "@quorate/net/text-file";
import { parseDuration, reasonOf, ServerError } from "@quorate/service/settings";
import * as v from "valibot";

import { type AgentSetting, type AgentSettings, agentTable, type Kind } from "./table.ts";

/** The settings given by one source: a file, the environment or the flags. */
type PartialSettings = { -readonly [K in AgentSetting]?: AgentSettings[K] };

/** Flags by their camelCase names, as the parser returns them. */
export type AgentFlags = Readonly<Record<string, unknown>>;

const duration = v.pipe(
  v.string(),
  v.rawTransform(({ dataset, NEVER, addIssue }) => {
    const ms = parseDuration(dataset.value);
    if (ms !== undefined) return ms;
    addIssue();
    return NEVER;
  }),
);

const wholeNumber = v.pipe(
  v.union([v.number(), v.pipe(v.string(), v.regex(/^\d{1,9}$/), v.transform(Number))]),
  v.integer(),
  v.minValue(0),
);

const tagPair = v.pipe(
  v.string(),
  v.regex(/^[^=]+=/),
  v.transform((pair) => [pair.slice(0, pair.indexOf("=")), pair.slice(pair.indexOf("=") + 1)]),
);

const schemas: { readonly [K in Kind]: v.GenericSchema<unknown, unknown> } = {
  text: v.string(),
  secret: v.string(),
  list: v.array(v.string()),
  switch: v.boolean(),
  number: wholeNumber,
  duration,
  tags: v.union([
    v.pipe(
      v.array(tagPair),
      v.transform((pairs) => Object.fromEntries(pairs) as unknown),
    ),
    // Reject arrays first, because the record schema would accept them.
    v.pipe(
      v.unknown(),
      v.check((value) => !Array.isArray(value)),
      v.record(v.string(), v.string()),
    ),
  ]),
};

const ALLOWED: { readonly [K in Kind]: string } = {
  text: "a text",
  secret: "a text",
  list: "a list of strings",
  switch: "true or false",
  number: "a whole number",
  duration: "a duration such as 30s, 1m30s or 500ms",
  tags: "key=value",
};

const SETTINGS = Object.keys(agentTable) as readonly AgentSetting[];

/**
 * Merges the flags, the environment variables and the configuration files into one set of settings.
 * @throws ServerError that names the invalid setting.
 */
export function agentSettings(
  flags: AgentFlags,
  environment: Readonly<Partial<Record<string, string>>> = {},
): AgentSettings {
  // The cast is safe because the parser collects the values of a repeatable flag in an array.
  const paths = (flags["configFile"] ?? []) as readonly string[];
  const files = paths.flatMap(filesOf).map(readFile);
  const given = [...files, fromEnvironment(environment), fromFlags(flags)];
  return given.reduce<AgentSettings>(merge, defaults());
}

function defaults(): AgentSettings {
  // The cast is safe because every row of the table has a default of the right type.
  return Object.fromEntries(SETTINGS.map((name) => [name, agentTable[name].fallback])) as unknown as AgentSettings;
}

/** Returns the path itself if it is a file. For a directory, returns its `.json` files in alphabetical order. */
function filesOf(location: string): readonly string[] {
  try {
    if (!fs.statSync(location).isDirectory()) return [location];
    return fs
      .readdirSync(location)
      .filter((name) => name.endsWith(".json"))
      .toSorted()
      .map((name) => path.join(location, name))
      .filter((file) => !fs.statSync(file).isDirectory());
  } catch (error) {
    throw new ServerError({ code: "settings", reason: `cannot read ${location}: ${reasonOf(error)}` });
  }
}

function text(file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    throw new ServerError({ code: "settings", reason: `cannot read ${file}: ${reasonOf(error)}` });
  }
}

function readFile(file: string): PartialSettings {
  let content: unknown;
  try {
    content = JSON.parse(text(file));
  } catch (error) {
    if (error instanceof ServerError) throw error;
    // Do not pass on the parser's error, because it quotes the text, which may contain a secret.
    throw new ServerError({ code: "settings", reason: `${file} is not valid JSON` });
  }
  if (typeof content !== "object" || content === null || Array.isArray(content)) {
    throw new ServerError({ code: "settings", reason: `${file} is not a JSON object` });
  }
  const given: PartialSettings = {};
  for (const [written, value] of entriesOf(content)) {
    // Keys are case-insensitive, as in Serf.
    const key = written.toLowerCase();
    if (!isSetting(key)) {
      throw new ServerError({ code: "settings", reason: `${file}: there is no setting ${written}` });
    }
    // As in Serf, an empty string or null counts as unset.
    if (value !== "" && value !== null) set(given, key, value, `${written} in ${file}`);
  }
  return given;
}

/** Returns a configuration file's keys and values. Keys in the `mdns` block are flattened, such as `mdns.interface`. */
function entriesOf(content: object): readonly (readonly [string, unknown])[] {
  return Object.entries(content).flatMap(([key, value]: readonly [string, unknown]) => {
    if (key.toLowerCase() !== "mdns" || typeof value !== "object" || value === null) return [[key, value] as const];
    return Object.entries(value).map(([inner, each]) => [`${key}.${inner}`, each] as const);
  });
}

function isSetting(key: string): key is AgentSetting {
  return Object.hasOwn(agentTable, key);
}

function fromEnvironment(environment: Readonly<Partial<Record<string, string>>>): PartialSettings {
  const given: PartialSettings = {};
  for (const name of SETTINGS) {
    const { variable = "" } = agentTable[name];
    const value = environment[variable] ?? "";
    if (value !== "") set(given, name, value, variable);
  }
  return given;
}

function fromFlags(flags: AgentFlags): PartialSettings {
  const given: PartialSettings = {};
  for (const name of SETTINGS) {
    const { flag, kind, variable } = agentTable[name];
    const value = flag === undefined ? undefined : flags[camel(flag)];
    if (value === undefined) continue;
    if (kind !== "secret") set(given, name, value, `-${flag}`);
    else {
      const instead = variable === undefined ? "" : `, or the variable ${variable}`;
      const reason = `-${flag} would show the secret to every user of this machine: set ${name} in a file for -config-file${instead}`;
      throw new ServerError({ code: "settings", reason });
    }
  }
  if (flags["disableCompression"] === true) given.enable_compression = false;
  return given;
}

/** Converts a flag's name to camelCase, such as `retry-join` to `retryJoin`. */
function camel(flag: string): string {
  return flag.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

function set(given: PartialSettings, name: AgentSetting, value: unknown, source: string): void {
  const { kind } = agentTable[name];
  const parsed = v.safeParse(schemas[kind], value);
  if (!parsed.success) {
    const allowed = ALLOWED[kind];
    if (kind !== "secret") throw new ServerError({ code: "setting", source, value, allowed });
    throw new ServerError({ code: "settings", reason: `${source} must be ${allowed}` });
  }
  // The schema for the setting's kind has checked the type.
  Object.assign(given, { [name]: parsed.output });
}

function merge(base: AgentSettings, given: PartialSettings): AgentSettings {
  const lists = ["start_join", "retry_join", "event_handlers"] as const;
  const grown = lists.map((name) => [name, [...base[name], ...(given[name] ?? [])]] as const);
  return {
    ...base,
    ...given,
    ...Object.fromEntries(grown),
    tags: { ...base.tags, ...given.tags },
    required_tags: { ...base.required_tags, ...given.required_tags },
  };
}
