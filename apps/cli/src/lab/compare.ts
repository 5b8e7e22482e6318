/**
 * `quorate compare`: measures the protocols in simulated clusters, and prints the results that the documentation shows.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";

import { comparison, type Section } from "@quorate/subjects/comparison";

import { EXIT, type ExitStatus, usage } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

export interface CompareFlags {
  readonly nodes?: number | readonly number[];
  readonly svg?: string;
}

/** The smallest cluster that can be compared has one node in each simulated region. */
const NODES_MIN = 3;

/**
 * Prints sections of the protocol comparison.
 * @param names - The sections to print. An empty list means all of them.
 * @throws CliError for an unknown section or invalid flags.
 */
export function compare(names: readonly string[], { nodes, svg }: CompareFlags, terminal: Terminal): ExitStatus {
  const sizes = nodes === undefined ? undefined : [...new Set([nodes].flat())].toSorted((a, b) => a - b);
  if (sizes !== undefined && sizes[0]! < NODES_MIN) {
    throw usage(`a compared cluster has at least ${NODES_MIN} nodes`);
  }
  const all = comparison(sizes);
  const chosen = (names.length > 0 ? names : [...all.keys()]).map((name): [string, Section] => {
    const section = all.get(name);
    if (section !== undefined) return [name, section];
    throw usage(`there is no section ${name}, only ${[...all.keys()].join(", ")}`);
  });
  if (svg !== undefined) {
    if (chosen.every(([, { plots }]) => plots === undefined)) {
      const plotted = [...all].filter(([, { plots }]) => plots !== undefined);
      throw usage(`only these sections have plots: ${plotted.map(([name]) => name).join(", ")}`);
    }
    mkdirSync(svg, { recursive: true });
  }
  for (const [name, { text, plots }] of chosen) {
    terminal.write(`## ${name}\n\n${text()}\n`);
    if (svg === undefined) continue;
    for (const [file, plot] of plots?.() ?? []) writeFileSync(path.join(svg, file), plot);
  }
  return EXIT.fine;
}
