/**
 * Reads etcd's own settings in the way that etcd 3.4 to 3.7 do: from flags with one dash or two, from variables such as
 * ETCD_NAME, or from a configuration file. If a file is given, flags and variables have no effect.
 */

import { parseDuration } from "@quorate/service/settings";

import { MAX_REQUEST_BYTES } from "../settings.ts";
import { FLAGS, SWITCHES } from "./flags.ts";
import { usage } from "./usage.ts";

/** The prefix of experimental flags. Later releases of etcd have the same flags without it. */
const EXPERIMENTAL = /^experimental-/;
/**
 * Matches `ETCD_` environment variables that are not settings. Kubernetes sets such variables for a Service whose name
 * begins with "etcd", and etcd itself has ETCD_UNSUPPORTED_ARCH.
 */
const FOREIGN_VARIABLE = /_(SERVICE_(HOST|PORT)|PORT($|_\d))|^ETCD_UNSUPPORTED_ARCH$/;

/** The spellings of Go's `strconv.ParseBool`. */
const TRUE = new Set(["1", "t", "T", "true", "True", "TRUE"]);
const FALSE = new Set(["0", "f", "F", "false", "False", "FALSE"]);

type Given = readonly (readonly [name: string, value: string])[];

/** Where a setting was given, so that a message can spell a change in the way that the user has to make it. */
type Source = { readonly type: "flag" | "variable" } | { readonly type: "file"; readonly path: string };

/** The settings that were given, by the names of their flags without `experimental-`. */
export class EtcdOptions {
  /** The values by flag name. A boolean flag has the value `true` or `false`. An empty value counts as not given. */
  readonly values: Map<string, string> = new Map();
  /** For error messages: how the user spelled each setting, and whether it came from a flag, a variable or a file. */
  private readonly origins = new Map<string, readonly [given: string, source: Source]>();
  /** The given settings that have no effect, grouped by the reason. */
  private readonly unused = new Map<string, Set<string>>();

  /** The warnings about given settings that have no effect, with one line for each reason. */
  get notes(): readonly string[] {
    return Array.from(this.unused, ([reason, names]) => {
      return `${[...names].join(", ")} ${names.size === 1 ? "has" : "have"} no effect: ${reason}`;
    });
  }

  /**
   * Adds settings, and notes those that have no effect.
   * @throws ServerError if a boolean flag has an invalid value, or if flags are refused. It then names all of those.
   * @param sourceOf - Returns where a setting was given.
   */
  add(settings: Given, sourceOf: (name: string) => Source): void {
    for (const [given, text] of settings) {
      const name = given.replace(EXPERIMENTAL, "");
      if (SWITCHES.has(name) && !TRUE.has(text) && !FALSE.has(text)) {
        throw usage(`invalid boolean value "${text}" for -${given}`);
      }
      const value = SWITCHES.has(name) ? String(TRUE.has(text)) : text;
      this.origins.set(name, [given, sourceOf(given)]);
      if (value === "") this.values.delete(name);
      else this.values.set(name, value);
    }
    const refusals: string[] = [];
    for (const [name, value] of this.values) {
      const flag = FLAGS.get(name);
      if (flag === undefined) this.note(name, "not a setting of etcd");
      else if (flag.type === "internal" && flag.actual !== value) this.note(`--${name}`, flag.reason);
      else if (flag.type === "refused" && value !== "false" && value !== "off") {
        refusals.push(`--${name} is not supported: ${flag.remedy}, and ${this.removalOf(name)}`);
      }
    }
    if ((this.number("max-request-bytes") ?? 0) > MAX_REQUEST_BYTES) {
      const change = this.changeOf("max-request-bytes", MAX_REQUEST_BYTES);
      refusals.push(
        `--max-request-bytes is too high: a request must fit into one message between members, so ${change}`,
      );
    }
    if (refusals.length > 0) throw usage(refusals.join("; "));
  }

  get(name: string): string | undefined {
    return this.values.get(name);
  }

  isOn(name: string): boolean {
    return this.get(name) === "true";
  }

  list(name: string): readonly string[] {
    return (
      this.get(name)
        ?.split(",")
        .map((part) => part.trim()) ?? []
    );
  }

  /**
   * Reads a flag as an integer.
   * @throws ServerError if the value is not a whole number.
   */
  number(name: string): number | undefined {
    const text = this.get(name);
    if (text === undefined || /^-?\d+$/.test(text)) return text === undefined ? text : Number(text);
    throw usage(`--${name}: "${text}" must be a whole number`);
  }

  /**
   * Reads a flag as a duration in Go's syntax, and returns milliseconds.
   * @throws ServerError if the value is not a duration.
   */
  ms(name: string, text: string | undefined = this.get(name)): number | undefined {
    if (text === undefined) return undefined;
    const ms = text === "0" ? 0 : parseDuration(text);
    if (ms !== undefined) return ms;
    throw usage(`--${name}: "${text}" must be a duration such as 1m30s`);
  }

  /** Removes flags that other settings make ineffective. Those that were given are reported with `reason`. */
  drop(names: readonly string[], reason: string): void {
    for (const name of names) {
      if ((this.get(name) ?? "false") !== "false") this.note(`--${name}`, reason);
      this.values.delete(name);
    }
  }

  note(setting: string, reason: string): void {
    this.unused.getOrInsert(reason, new Set()).add(setting);
  }

  /** Tells the user how to remove a given setting. */
  private removalOf(name: string): string {
    const [given, source] = this.origins.get(name)!;
    if (source.type === "file") return `remove ${given} from ${source.path}`;
    return source.type === "flag" ? "remove the flag" : `unset ${variableOf(given)}`;
  }

  /** Tells the user how to change a given setting. */
  private changeOf(name: string, value: number): string {
    const [given, source] = this.origins.get(name)!;
    if (source.type === "file") return `write "${given}: ${value}" in ${source.path}`;
    return source.type === "flag" ? `pass --${given}=${value}` : `set ${variableOf(given)}=${value}`;
  }
}

/**
 * Reads the settings from the flags, the environment and the configuration file. Returns undefined if `--help` was
 * given.
 * @throws ServerError for unknown and refused flags, invalid boolean values, and unusable files.
 */
export async function readEtcdOptions(
  args: readonly string[],
  environment: Readonly<Partial<Record<string, string>>>,
): Promise<EtcdOptions | undefined> {
  const flags = readFlags(args);
  if (flags === undefined) return undefined;
  const options = new EtcdOptions();
  const variables: [string, string][] = [];
  for (const [variable, value = ""] of Object.entries(environment)) {
    if (!variable.startsWith("ETCD_") || value === "") continue;
    const name = variable.slice("ETCD_".length).replaceAll("_", "-").toLowerCase();
    if (flags.some(([flag]) => flag === name)) options.note(variable, "a flag overrides it");
    else if (FLAGS.has(name.replace(EXPERIMENTAL, ""))) variables.push([name, value]);
    else if (!FOREIGN_VARIABLE.test(variable)) options.note(variable, "not a setting of etcd");
  }
  const given = new Map([...variables, ...flags]);
  const file = given.get("config-file") ?? "";
  given.delete("config-file");
  if (file !== "") for (const name of given.keys()) options.note(`--${name}`, `only the settings in ${file} are used`);
  if (file === "") {
    options.add([...given], (name) => ({ type: flags.some(([flag]) => flag === name) ? "flag" : "variable" }));
  } else {
    // The file's reader is imported on demand, because loading the YAML parser would slow down every start.
    const { readConfigFile } = await import("./config-file.ts");
    options.add(readConfigFile(file), () => ({ type: "file", path: file }));
  }
  return options;
}

function variableOf(flag: string): string {
  return `ETCD_${flag.replaceAll("-", "_").toUpperCase()}`;
}

function readFlags(args: readonly string[]): Given | undefined {
  const flags: [string, string][] = [];
  for (let at = 0; at < args.length; at++) {
    const [, name, given] = /^--?([a-z0-9-]+)(?:=(.*))?$/s.exec(args[at]!) ?? [];
    if (name === undefined) throw usage(`'${args[at]}' is not a valid flag`);
    if (name === "help" || name === "h") return undefined;
    const latest = name.replace(EXPERIMENTAL, "");
    if (!FLAGS.has(latest)) throw usage(`flag provided but not defined: -${name}`);
    const value = given ?? (SWITCHES.has(latest) ? "true" : args[++at]);
    if (value === undefined) throw usage(`flag needs an argument: -${name}`);
    flags.push([name, value]);
  }
  return flags;
}
