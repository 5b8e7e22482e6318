/** Where a command writes its output. This is an interface so that tests can capture the output. */

import { styleText } from "node:util";

import { printableLines } from "./printable.ts";

export type Colour = "bold" | "dim" | "red" | "green" | "yellow" | "cyan";

export interface Terminal {
  /** Writes to standard output without changes. */
  readonly write: (text: string | Uint8Array) => void;
  /** Writes one line to standard error. Control characters are escaped, because an error may quote anybody's text. */
  readonly warn: (line: string) => void;
  /** Adds a colour, if colours are enabled. */
  readonly paint: (colour: Colour, text: string) => string;
  /** Whether the output is a terminal, so that the screen can be redrawn. */
  readonly interactive: boolean;
}

/** Whether to use colours: on terminals, unless NO_COLOR (https://no-color.org) is set. */
export function wantsColour(isTty: boolean, environment: NodeJS.ProcessEnv): boolean {
  const refused = (environment["NO_COLOR"] ?? "") !== "" || environment["TERM"] === "dumb";
  return isTty && !refused;
}

/** Returns a function that colours text with escape codes, or leaves it unchanged if `wanted` is false. */
export function painter(wanted: boolean): Terminal["paint"] {
  return (colour, text) => (wanted ? styleText(colour, text, { validateStream: false }) : text);
}

/** The terminal of this process. */
export function systemTerminal(): Terminal {
  const interactive = process.stdout.isTTY;
  return {
    write: (text) => void process.stdout.write(text),
    warn: (line) => void process.stderr.write(`${printableLines(line)}\n`),
    paint: painter(wantsColour(interactive, process.env)),
    interactive,
  };
}
