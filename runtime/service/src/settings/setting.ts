/** One setting of a node: its description for help, and how its value is parsed. */

/** The value, or the reason why it is invalid; "" if {@link Setting.allowed} is enough. */
export type Parsed<T> = { readonly value: T } | { readonly reason: string };

export interface Setting<T> {
  /** Placeholder for the flag's argument; a switch has none. */
  readonly argument?: string;
  readonly description: string;
  /** The allowed values; completes the sentence "X must be …". */
  readonly allowed: string;
  /** The default. Without it, the setting is required. */
  readonly fallback?: T;
  /** Whether each node needs a value of its own, so that `quorate up` has no such flag. */
  readonly isPerNode?: boolean;
  /** Whether it affects what clients get, so that members report a difference. A secret compares only its `presence`. */
  readonly isCompared?: boolean | "presence";
  /** Parses text (from a flag or a variable) or a value of the configuration file. */
  readonly parse: (value: unknown) => Parsed<T>;
}

/** The settings of a node or of a service, by name. */
export type SettingTable<T> = { readonly [K in keyof T]: Setting<T[K]> };

type Kind<T> = Pick<Setting<T>, "allowed" | "parse">;

/** Text for which `test` holds. */
export function text(allowed: string, test: (text: string) => boolean): Kind<string> {
  return {
    allowed,
    parse: (value) => (typeof value === "string" && test(value) ? { value } : { reason: "" }),
  };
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

/** @param unit - Such as "a whole number of bytes". */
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
  return parsedText(`one of ${choices.join(", ")}`, (text) =>
    choices.find((choice) => choice === text),
  );
}

const SWITCH: Readonly<Record<string, boolean>> = {
  true: true,
  yes: true,
  1: true,
  false: false,
  no: false,
  0: false,
};

/** A flag without an argument, off by default. */
export function toggle(description: string): Setting<boolean> {
  const parse = (given: unknown): Parsed<boolean> => {
    const value = typeof given === "boolean" ? given : SWITCH[String(given)];
    return value === undefined ? { reason: "" } : { value };
  };
  return { description, allowed: "true or false", fallback: false, parse };
}

/** The path of a file; "" for none. */
export function file(description: string): Setting<string> {
  const kind = text("the path of a file", (path) => path !== "");
  return { argument: "<file>", description, fallback: "", ...kind };
}

/** Web pages that may use a port. */
export const origins: Kind<"*" | readonly string[]> = parsedText(
  "* or a comma-separated list of origins, such as https://a.example",
  (list) => {
    if (list === "*") return list;
    const all = list.split(",").map((origin) => origin.trim());
    return all.every((origin) => /^https?:\/\/[^/\s]+$/.test(origin)) ? all : undefined;
  },
);

/** The defaults of a table in which each setting has one. */
export function defaultsOf<T>(table: SettingTable<T>): T {
  const settings = Object.entries<Setting<unknown>>(table);
  // The keys are those of the table.
  return Object.fromEntries(settings.map(([name, { fallback }]) => [name, fallback])) as T;
}
