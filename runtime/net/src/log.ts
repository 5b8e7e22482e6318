/** The `logger` option that the libraries share. This file also loads in a browser. */

const LEVELS = ["debug", "info", "warn", "error"] as const;

/**
 * Receives the log lines of a client or a member. Both `console` and a pino logger fit.
 *
 * @example
 * const quiet = { debug() {}, info() {}, warn: console.warn, error: console.error };
 */
export type Log = {
  readonly [Level in "debug" | "info" | "warn" | "error"]: {
    (text: string): void;
    (facts: object, text: string): void;
  };
};
/** The default of every `logger` option. It prints warnings and errors to the console, and drops the other lines. */
export const consoleLog: Log = { debug() {}, info() {}, warn: printer("warn"), error: printer("error") };

/** @throws TypeError unless the value of a `logger` option is missing or has all four methods. */
export function checkLogger(logger: Log | undefined): void {
  if (logger === undefined) return;
  const lacking = LEVELS.find((level) => typeof (logger as Partial<Log> | null)?.[level] !== "function");
  if (lacking !== undefined) throw new TypeError(`logger has no method ${lacking}; it needs ${LEVELS.join(", ")}`);
}

function printer(level: "warn" | "error"): Log["warn"] {
  return (
    first: string | { readonly err?: unknown; readonly peer?: string; readonly from?: string },
    text?: string,
  ) => {
    if (typeof first === "string") return console[level](`quorate: ${first}`);
    // As in pino, `err` holds the error that the line is about. A warning about a member or a client
    // may call it just "it", so its name comes first. The text already mentions the other facts.
    const subject = first.peer ?? first.from;
    console[level](
      `quorate: ${subject === undefined ? "" : `about ${subject}: `}${text}`,
      ...(first.err === undefined ? [] : [first.err]),
    );
  };
}
