/**
 * etcd's own settings, as etcd 3.4 to 3.7 read them: flags with one dash or two, variables such as ETCD_NAME, or a
 * configuration file, with which flags and variables have no effect.
 */

import { parseDuration } from "@quorate/service/settings";

import { FLAGS, SWITCHES } from "./flags.ts";
import { usage } from "./usage.ts";

/** Later releases of etcd drop this prefix of a setting. */
const EXPERIMENTAL = /^experimental-/;
/** Variables that Kubernetes sets for a Service with a name that begins with etcd, and etcd's own for its platform. */
const FOREIGN_VARIABLE = /_(SERVICE_(HOST|PORT)|PORT($|_\d))|^ETCD_UNSUPPORTED_ARCH$/;

/** The spellings of Go's `strconv.ParseBool`. */
const TRUE = new Set(["1", "t", "T", "true", "True", "TRUE"]);
const FALSE = new Set(["0", "f", "F", "false", "False", "FALSE"]);

type Given = readonly (readonly [name: string, value: string])[];

/** The settings that were given, by the names of their flags without `experimental-`. */
export class EtcdOptions {
  /** A switch is `true` or `false`. An empty value counts as none. */
  readonly values: Map<string, string> = new Map();
  /** The settings that have no effect, by the reason. */
  private readonly unused = new Map<string, Set<string>>();

  /** One line for each reason why settings have no effect. */
  get notes(): readonly string[] {
    return Array.from(this.unused, ([reason, names]) => {
      return `${[...names].join(", ")} ${names.size === 1 ? "has" : "have"} no effect: ${reason}`;
    });
  }

  /** @throws ServerError for a switch with another value, and for a flag that is refused. */
  add(settings: Given): void {
    for (const [given, text] of settings) {
      const name = given.replace(EXPERIMENTAL, "");
      if (SWITCHES.has(name) && !TRUE.has(text) && !FALSE.has(text)) {
        throw usage(`invalid boolean value "${text}" for -${given}`);
      }
      const value = SWITCHES.has(name) ? String(TRUE.has(text)) : text;
      if (value === "") this.values.delete(name);
      else this.values.set(name, value);
    }
    for (const [name, value] of this.values) {
      const flag = FLAGS.get(name);
      if (flag === undefined) this.note(name, "not a setting of etcd");
      else if (flag.type === "internal" && flag.actual !== value)
        this.note(`--${name}`, flag.reason);
      else if (flag.type === "refused" && value !== "false" && value !== "off") {
        throw usage(`--${name} is not supported: ${flag.remedy}`);
      }
    }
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

  /** @throws ServerError */
  number(name: string): number | undefined {
    const text = this.get(name);
    if (text === undefined || /^-?\d+$/.test(text)) return text === undefined ? text : Number(text);
    throw usage(`--${name}: "${text}" must be a whole number`);
  }

  /** A duration of Go, in milliseconds. @throws ServerError */
  ms(name: string, text: string | undefined = this.get(name)): number | undefined {
    if (text === undefined) return undefined;
    const ms = text === "0" ? 0 : parseDuration(text);
    if (ms !== undefined) return ms;
    throw usage(`--${name}: "${text}" must be a duration such as 1m30s`);
  }

  /** Removes those of these flags that were given, which have no effect together with the others. */
  drop(names: readonly string[], reason: string): void {
    for (const name of names) {
      if ((this.get(name) ?? "false") !== "false") this.note(`--${name}`, reason);
      this.values.delete(name);
    }
  }

  note(setting: string, reason: string): void {
    this.unused.set(reason, (this.unused.get(reason) ?? new Set()).add(setting));
  }
}

/**
 * Returns undefined if the help is requested.
 * @throws ServerError for unknown and refused flags, switches with other values, and unusable files.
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
  if (file !== "")
    for (const name of given.keys())
      options.note(`--${name}`, `only the settings in ${file} are used`);
  // On demand, since the parser would slow down every start.
  options.add(file === "" ? [...given] : (await import("./config-file.ts")).readConfigFile(file));
  return options;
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
