/**
 * Transcripts (after etcd-io/raft's): a scenario as plain text, with the effects of each command
 * below it. Reviewers can read it, and a change of behaviour appears as a change of the text.
 *
 * Lines that begin with `#` are prose, lines that begin with a space are the trace, other lines are
 * {@link perform commands}. A replay keeps the prose and the commands and writes a new trace, which
 * a test compares with the old one.
 *
 * @example
 * ```text
 * # A follower without a leader starts an election.
 *
 * cluster a b c
 * fire a election
 *   a at 500: election timer
 *     note campaigning
 * ```
 */

import { InvariantViolation, messageOf, type Process, type Vocabulary } from "@quorate/kernel";

import { perform } from "./commands.ts";
import type { ScriptAdapter } from "./script-adapter.ts";
import { ScriptedCluster } from "./cluster.ts";

export interface Replayed {
  /** The script with its new trace. */
  readonly text: string;
  /** Violations and stopped nodes that the script did not expect. */
  readonly alarms: readonly string[];
}

/** Thrown for an invalid line of a script, with its number and the reason. */
export class ScriptError extends Error {
  override readonly name = "ScriptError";
  /** Line number in the original script, from 1. */
  readonly line: number;

  constructor(line: number, message: string) {
    super(`line ${line}: ${message}`);
    this.line = line;
  }
}

/** Replays a script. @throws ScriptError for an invalid line. */
export function replay<V extends Vocabulary, P extends Process<V>>(
  script: string,
  adapter: ScriptAdapter<V, P>,
): Replayed {
  const simulation = new ScriptedCluster<V, P>(adapter);
  const written: string[] = [];
  for (const [i, line] of script.split("\n").entries()) {
    if (line.startsWith(" ")) continue;
    written.push(line.trimEnd());
    if (line.trim() === "" || line.startsWith("#")) continue;
    try {
      written.push(...runLine(simulation, line));
    } catch (error) {
      if (error instanceof ScriptError) throw error;
      throw new ScriptError(i + 1, messageOf(error));
    }
  }
  return { text: written.join("\n"), alarms: simulation.trace.alarms };
}

/** Runs one command with its modifiers. Returns its trace. */
function runLine<V extends Vocabulary, P extends Process<V>>(
  simulation: ScriptedCluster<V, P>,
  line: string,
): readonly string[] {
  const [, adverb, command = line] = /^(quietly|fatally)\s+(.*)$/.exec(line) ?? [];
  simulation.fatal = adverb === "fatally";
  const before = simulation.trace.alarms.length;
  perform(simulation, command);
  const lines = simulation.trace.take();
  const stopped = lines.some((text) => / stops: /.test(text));
  if (simulation.fatal && !stopped) throw new InvariantViolation("no node has stopped, but one must");
  const alarmed = simulation.trace.alarms.length > before;
  return adverb === "quietly" && !alarmed ? [] : lines;
}
