/**
 * Receives the log lines of a member. Both `console` and a pino logger fit.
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
