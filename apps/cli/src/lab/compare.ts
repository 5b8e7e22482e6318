/** `quorate compare`: measures all protocols in simulated clusters, and prints the tables of docs/reference/comparison.md. */

import { compareProtocols } from "@quorate/specs/comparison";

import { EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

export interface CompareFlags {
  readonly nodes?: number | readonly number[];
}

export function compare({ nodes }: CompareFlags, terminal: Terminal): ExitStatus {
  const { protocols, messages, metadata, chains } = compareProtocols(
    typeof nodes === "number" ? [nodes] : nodes,
  );
  terminal.write([protocols, messages, metadata, chains].filter(Boolean).join("\n"));
  return EXIT.fine;
}
