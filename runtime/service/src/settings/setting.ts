/** Describes a setting of a node: its help text, and how its value is parsed. */

/**
 * The parsed value, or the reason why the input is invalid. The reason is "" if {@link Setting.allowed} already
 * explains it.
 */
export type Parsed<T> = { readonly value: T } | { readonly reason: string };

export interface Setting<T> {
  /** The placeholder for the flag's argument in the help text, such as `<file>`. A switch has none. */
  readonly argument?: string;
  readonly description: string;
  /** The allowed values, worded to complete the sentence "X must be …". */
  readonly allowed: string;
  /** The default. Without it, the setting is required. */
  readonly fallback?: T;
  /**
   * Whether each node needs its own value. Such a setting is not offered by `quorate up`, which starts several nodes at
   * once.
   */
  readonly isPerNode?: boolean;
  /**
   * Whether members compare this setting and report a difference, because it affects what clients see. For a secret,
   * use `presence`, which only compares whether it is set.
   */
  readonly isCompared?: boolean | "presence";
  /** Parses text (from a flag or a variable) or a value of the configuration file. */
  readonly parse: (value: unknown) => Parsed<T>;
}

/** The settings of a node or of a service, by name. */
export type SettingTable<T> = { readonly [K in keyof T]: Setting<T[K]> };

type Kind<T> = Pick<Setting<T>, "allowed" | "parse">;

/** A text setting that is valid if `test` returns true. */
export function text(allowed: string, test: (text: string) => boolean): Kind<string> {
  return { allowed, parse: (value) => (typeof value === "string" && test(value) ? { value } : { reason: "" }) };
}

/** A setting that `read` parses from text; `read` returns undefined for invalid text. */
export function parsedText<T>(allowed: string, read: (text: string) => T | undefined): Kind<T> {
  return {
    allowed,
    parse: (given) => {
      const value = typeof given === "string" ? read(given) : undefined;
      return value === undefined ? { reason: "" } : { value };
    },
  };
}

/**
 * An integer setting between `least` and `most`.
 * @param unit - Describes the value in messages, such as "a whole number of bytes".
 */
export function wholeNumber(unit: string, least: number, most: number): Kind<number> {
  return {
    allowed: `${unit} from ${least} to ${most}`,
    parse: (given) => {
      const value = typeof given === "string" && /^\d{1,15}$/.test(given) ? Number(given) : given;
      const isAllowed = Number.isInteger(value) && Number(value) >= least && Number(value) <= most;
      return isAllowed ? { value: Number(value) } : { reason: "" };
    },
  };
}

export function oneOf<T extends string>(choices: readonly T[]): Kind<T> {
  return parsedText(`one of ${choices.join(", ")}`, (text) => choices.find((choice) => choice === text));
}

const SWITCH: Readonly<Record<string, boolean>> = { true: true, yes: true, 1: true, false: false, no: false, 0: false };

/** A flag without an argument, off by default. */
export function toggle(description: string): Setting<boolean> {
  const parse = (given: unknown): Parsed<boolean> => {
    const value = typeof given === "boolean" ? given : SWITCH[String(given)];
    return value === undefined ? { reason: "" } : { value };
  };
  return { description, allowed: "true or false", fallback: false, parse };
}

/** A setting that holds the path of a file. The default, "", means no file. */
export function file(description: string): Setting<string> {
  const kind = text("the path of a file", (path) => path !== "");
  return { argument: "<file>", description, fallback: "", ...kind };
}

/** A setting that lists the origins of the web pages which may use a port. */
export const origins: Kind<"*" | readonly string[]> = parsedText(
  "* or a comma-separated list of origins, such as https://a.example",
  (list) => {
    if (list === "*") return list;
    const all = list.split(",").map((origin) => origin.trim());
    return all.every((origin) => /^https?:\/\/[^/\s]+$/.test(origin)) ? all : undefined;
  },
);

/** Returns the default values of a table in which every setting has a default. */
export function defaultsOf<T>(table: SettingTable<T>): T {
  const settings = Object.entries<Setting<unknown>>(table);
  // The cast is safe because the result has exactly the table's keys.
  return Object.fromEntries(settings.map(([name, { fallback }]) => [name, fallback])) as T;
}
