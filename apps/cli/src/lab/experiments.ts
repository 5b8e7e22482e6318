/** `quorate simulate PROTOCOL --experiment …`: measures a protocol, and prints a table. */

import { writeFileSync } from "node:fs";

import { CliError, EXIT, type ExitStatus, usage } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import type { ExperimentFlags, Experiments } from "./experiment.ts";

/**
 * Whether the flags ask for an experiment (a measurement) instead of a search for bugs. `--svg` alone asks for an
 * experiment's chart, but together with `--seed` it draws that seed's run.
 */
export function isExperiment({ experiment, svg, seed, nodes }: ExperimentFlags): boolean {
  const isChart = svg !== undefined && seed === undefined;
  return experiment !== undefined || isChart || typeof nodes === "object";
}

/** Prints the results as a table, and writes the chart. @throws CliError */
export async function experiment(protocol: string, flags: ExperimentFlags, terminal: Terminal): Promise<ExitStatus> {
  const experiments = await experimentsOf(protocol);
  const names = [...experiments.keys()];
  if (names.length === 0) {
    throw usage(`${protocol} has no experiments; to draw a run with --svg, add --seed`);
  }
  const measure = experiments.get(flags.experiment ?? names[0]!);
  if (measure === undefined) {
    const reason = `there is no experiment ${flags.experiment}, only ${names.join(", ")}`;
    throw new CliError({ code: "usage", reason });
  }
  const { table, svg } = measure(flags, terminal);
  terminal.write(table);
  if (flags.svg === undefined) return EXIT.fine;
  if (svg === undefined) {
    throw new CliError({ code: "usage", reason: "this experiment draws no chart" });
  }
  writeFileSync(flags.svg, svg);
  return EXIT.fine;
}

async function experimentsOf(protocol: string): Promise<Experiments> {
  if (protocol === "gossip") return (await import("./gossip-experiments.ts")).GOSSIP_EXPERIMENTS;
  const { CHAIN_EXPERIMENTS } = await import("./chain-experiments.ts");
  return CHAIN_EXPERIMENTS.get(protocol) ?? new Map();
}
