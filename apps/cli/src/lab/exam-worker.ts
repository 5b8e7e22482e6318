/** A worker thread that searches for planted bugs, one after the other. */

import { parentPort } from "node:worker_threads";

import { encodeRun, examine } from "@quorate/lab";
import { findPlanted, plantedOf } from "@quorate/subjects/models";

import { loadSubject } from "./subjects.ts";

/** A bug to search for. */
export interface BugSearch {
  readonly protocol: string;
  readonly bug: string;
  readonly budget: number;
  readonly shrink: boolean;
}

/** The result of a search. The fields after `found` are only present if the bug was found. */
export interface SearchResult {
  readonly bug: string;
  readonly sentence: string;
  readonly events: number;
  readonly found: boolean;
  /**
   * How the bug was found: by random runs, by runs with targeted faults (a nemesis), or by the model checker, which is
   * tried last.
   */
  readonly by?: "seeds" | "nemesis" | "checker";
  /** The model that the checker searched. `states` is the number of states that it visited. */
  readonly model?: string;
  readonly states?: number;
  /** Number of steps of the checker's counterexample. */
  readonly path?: number;
  readonly scenario?: string;
  readonly seed?: number;
  readonly invariant?: string;
  readonly text?: string;
  /** The failing run, shrunk if that was requested, in the form that `quorate replay` takes. */
  readonly run?: string;
  /** The length of the failing run before (`from`) and after (`to`) shrinking, counted in the simulator's decisions. */
  readonly from?: number;
  readonly to?: number;
}

const SHRINK_BUDGET = 10_000_000;
/**
 * A failing simulation with more random decisions than this is hard to read, so the model checker is asked for a
 * shorter counterexample.
 */
const MAX_READABLE_DECISIONS = 60;
/** Maximum number of states per model when the checker looks for a shorter counterexample. */
const MODEL_STATES = 1_000_000;

async function searchFor({ protocol, bug: name, budget, shrink }: BugSearch): Promise<SearchResult> {
  const subject = await loadSubject(protocol);
  const bug = subject?.bugs.find((each) => each.name === name);
  if (subject === undefined || bug === undefined) throw new Error(`${protocol} has no bug ${name}`);
  const examined = examine(subject, bug, { budget, shrinkBudget: shrink ? SHRINK_BUDGET : 0 });
  const { events, found } = examined;
  const { sentence } = bug;
  if (found === undefined || !found.expected) {
    return { bug: name, sentence, events, found: false, ...foundByModel(protocol, name) };
  }
  const { run, finding, shrunk } = found;
  return {
    bug: name,
    sentence,
    events,
    found: true,
    by: run.scenario === "swarm" ? "seeds" : "nemesis",
    scenario: run.scenario,
    seed: run.seed,
    invariant: finding.invariant,
    text: shrunk?.finding.text ?? finding.text,
    run: encodeRun(shrunk?.run ?? run, subject),
    ...(shrunk === undefined ? {} : { from: shrunk.from, to: shrunk.to }),
    ...((shrunk?.to ?? 0) > MAX_READABLE_DECISIONS ? shorter(protocol, name) : {}),
  };
}

/** Asks the model checker for a shorter counterexample. It is used when a failing run is still long after shrinking. */
function shorter(protocol: string, bug: string): Partial<SearchResult> {
  const { model, states, path } = foundByModel(protocol, bug, MODEL_STATES);
  if (model === undefined || states === undefined || path === undefined) return {};
  return { model, states, path };
}

/**
 * Runs the model checker to find a planted bug. Returns an empty result if the bug cannot be planted in any of the
 * protocol's models.
 */
function foundByModel(protocol: string, bug: string, maxStates?: number): Partial<SearchResult> {
  if (!plantedOf(protocol).includes(bug)) return {};
  const { model, states, verdict } = findPlanted(protocol, bug, { maxStates });
  const { violation } = verdict;
  if (violation === undefined) return { states };
  const text = violation.invariant;
  const path = violation.trace.length;
  // If a node has rejected a message, the text begins with the error's class, and then names the rule.
  const invariant = text.replace(/^MalformedInput: /, "").split(":", 1)[0]!;
  return { found: true, by: "checker", model, states, path, invariant, text };
}

parentPort?.on("message", (search: BugSearch) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
  void searchFor(search).then((result) => parentPort?.postMessage(result));
});
