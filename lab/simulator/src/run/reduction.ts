/**
 * Removes unnecessary random choices from a failing run (delta debugging, Zeller & Hildebrandt 2002). A removed choice
 * gets its default result, and all other choices reuse their results from the original run. At first, a choice takes
 * the result recorded at about the same time (`timed-answers.ts`). Once no further choice can be removed in this way,
 * the nth choice takes the nth result instead.
 */

import type { NodeId } from "@quorate/kernel";

import { type Answer, decisionsOf, type Entry, isDecision, leaveOut } from "./decision-log.ts";
import { decisionKindOf } from "./intervention.ts";
import { BUDGET } from "./plan.ts";
import type { Finding, Outcome } from "./play.ts";
import type { StepBudget } from "./step-budget.ts";
import { LISTED, type Run } from "./run.ts";
import { answersOf, type Past } from "./timed-answers.ts";

/** A recorded failing run. */
export interface Recording {
  /** The run as a list of its decisions. */
  readonly run: Run;
  readonly finding: Finding;
  readonly entries: readonly Entry[];
}

export function recordingOf(run: Run, { decisions, entries }: Outcome, finding: Finding): Recording {
  const list = { ...run, scenario: LISTED, interventions: decisions, until: finding.atMs };
  return { run: list, finding, entries };
}

/**
 * How a shortened run finds the recorded result for each of its choices. With a number, a choice takes a result that
 * was recorded within that many milliseconds of it. With `counted`, the nth choice takes the nth result.
 */
type Alignment = number | "counted";

/**
 * A shortened run reuses the original's random choices. These are the ways to pair its choices with the recorded ones,
 * in the order in which they are tried.
 */
const ALIGNMENTS: readonly Alignment[] = [3, 30, "counted"];
/**
 * Each attempt to shrink a failing run may take this many times as many steps as that run. The slack is needed because
 * nodes take more steps when their pauses are shortened.
 */
const SLACK = 4;
/**
 * While a failing run is shrunk, an attempt with changed timing may fail up to this many milliseconds later than the
 * original.
 */
const SLACK_MS = 200;
/** The shortest time span that shrinking tries to cut out of a run. */
const SHORTEST_MS = 8;
/** Shrinking divides a run into time spans and tries to cut each one out. This is the maximum number of spans. */
const MAX_SPANS = 64;

const NOTHING: ReadonlySet<Entry> = new Set();

export class Reduction {
  private readonly stepBudget: StepBudget;
  private readonly nodes: readonly NodeId[];
  private readonly maxSteps: number;
  private best: Recording;
  private recorded: Past["recorded"];
  private alignment: Alignment = "counted";

  /** @param stepBudget - The budget for replays. */
  constructor(stepBudget: StepBudget, nodes: readonly NodeId[], found: Recording) {
    this.stepBudget = stepBudget;
    this.nodes = nodes;
    this.maxSteps = Math.min(found.finding.step * SLACK, BUDGET);
    this.best = found;
    this.recorded = answersOf(nodes, found.entries);
  }

  /** Returns the smallest run found with the same violation. */
  reduce(): Recording {
    let unchangedRounds = 0;
    for (let round = 0; unchangedRounds < ALIGNMENTS.length && !this.stepBudget.isSpent; round++) {
      const before = this.best;
      this.alignment = ALIGNMENTS[round % ALIGNMENTS.length]!;
      this.dropGroups(kindOf);
      this.dropGroups(placeOf);
      this.dropChunks();
      this.dropSpans();
      this.mergeDelays();
      unchangedRounds = this.best === before ? unchangedRounds + 1 : 0;
    }
    this.shorten();
    return this.best;
  }

  private get size(): number {
    return this.best.run.interventions.length;
  }

  private get decisions(): readonly Entry[] {
    return this.best.entries.filter(isDecision);
  }

  private dropGroups(groupOf: (entry: Entry) => string): void {
    for (const group of new Set(this.decisions.map(groupOf))) {
      const members = this.decisions.filter((entry) => groupOf(entry) === group);
      if (members.length > 0) this.drop(members);
    }
  }

  private dropChunks(): void {
    this.inChunks(
      1,
      () => this.decisions,
      (chunk) => this.drop(chunk),
    );
  }

  /**
   * Calls `change` with each half of a list, then with each quarter, and so on. The smallest chunks have `least`
   * elements.
   */
  private inChunks<T>(least: number, list: () => readonly T[], change: (chunk: readonly T[]) => boolean): void {
    let all = list();
    for (let size = all.length >> 1; size >= least; size >>= 1) {
      // Start at the end of the list, because removing a late decision cannot disturb the earlier ones.
      for (let end = all.length; end >= least; end -= size) {
        if (end > all.length) continue;
        if (change(all.slice(Math.max(0, end - size), end))) all = list();
      }
    }
  }

  private drop(decisions: readonly Entry[]): boolean {
    const { entries, finding } = this.best;
    return this.keepIfSmaller(this.played(entries, finding.atMs, new Set(decisions)));
  }

  /**
   * Tries to replace several recorded delays by a single one, which lasts from the start of the first to the end of the
   * last.
   */
  private mergeDelays(): void {
    const delays = (): readonly Answer[] => this.best.entries.filter(isDelay);
    this.inChunks(2, delays, (chunk) => {
      const [first, ...rest] = chunk;
      const last = rest.at(-1);
      if (first === undefined || last === undefined) return false;
      const entries = this.with(first, last.at + last.value - first.at);
      return this.keepIfSmaller(this.played(entries, this.best.finding.atMs, new Set(rest)));
    });
  }

  /** Tries to cut time spans out of the run: first everything except the end, and then shorter spans anywhere. */
  private dropSpans(): void {
    for (let last = SHORTEST_MS; last < this.decidedMs; last *= 2) {
      this.dropSpan(1, this.decidedMs - last);
    }
    const shortest = Math.max(SHORTEST_MS, this.decidedMs / MAX_SPANS);
    for (let ms = this.decidedMs >> 1; ms >= shortest; ms >>= 1) {
      for (let to = this.decidedMs; to > 1; to -= ms) {
        if (to <= this.decidedMs) this.dropSpan(Math.max(1, to - ms), to);
      }
    }
  }

  /** The time of the last decision. */
  private get decidedMs(): number {
    return this.decisions.at(-1)?.at ?? 0;
  }

  private dropSpan(from: number, to: number): void {
    if (to <= from) return;
    const entries = leaveOut(this.best.entries, { from, to });
    const until = this.best.finding.atMs - to + from + SLACK_MS;
    const played = this.played(entries, until);
    if (played === undefined || played.run.interventions.length > this.size) return;
    // Keep the attempt if it fails sooner, even if it has no fewer decisions, because a shorter run is easier to read.
    const { step, atMs } = this.best.finding;
    const { finding } = played;
    if (finding.step < step || (finding.step === step && finding.atMs < atMs)) this.keep(played);
  }

  /** Shortens the remaining delays by halving them for as long as the run still fails. */
  private shorten(): void {
    for (let i = this.size - 1; i >= 0;) {
      const entry = this.decisions[i];
      if (entry?.type !== "answer" || !this.shortened(entry)) i--;
    }
  }

  private shortened(answer: Answer): boolean {
    if (answer.value <= 2) return false;
    const entries = this.with(answer, answer.value >> 1);
    const played = this.played(entries, this.best.finding.atMs + SLACK_MS);
    if (played === undefined || played.run.interventions.length > this.size) return false;
    this.keep(played);
    return true;
  }

  private with(answer: Answer, value: number): readonly Entry[] {
    const { entries } = this.best;
    return entries.with(entries.indexOf(answer), { ...answer, value });
  }

  /** Simulates a candidate run. Returns its recording if it violates the same invariant, and `undefined` otherwise. */
  private played(entries: readonly Entry[], until: number, gone: ReadonlySet<Entry> = NOTHING): Recording | undefined {
    if (this.stepBudget.isSpent) return undefined;
    const { alignment } = this;
    const list = decisionsOf(entries, gone);
    const counted = alignment === "counted";
    const interventions = counted ? list : list.filter(({ type }) => type === "action");
    const run = { ...this.best.run, interventions, until };
    const recorded = entries === this.best.entries ? this.recorded : answersOf(this.nodes, entries);
    const past = counted ? {} : { past: { recorded, gone, leewayMs: alignment } };
    const options = { ...past, budget: this.maxSteps };
    const { invariant } = this.best.finding;
    if (this.stepBudget.play(run, options).finding?.invariant !== invariant) return undefined;
    // The attempt has failed as wanted, so simulate it again and record it. The first simulation was not recorded,
    // because recording takes longer than simulating.
    const outcome = this.stepBudget.play(run, { ...options, record: true });
    return outcome.finding && recordingOf(run, outcome, outcome.finding);
  }

  private keepIfSmaller(played: Recording | undefined): boolean {
    if (played === undefined || played.run.interventions.length >= this.size) return false;
    this.keep(played);
    return true;
  }

  private keep(played: Recording): void {
    this.best = played;
    this.recorded = answersOf(this.nodes, played.entries);
  }
}

/**
 * Returns the kind of a decision, such as a crash or a lost message. Shrinking tries to remove all decisions of one
 * kind at once.
 */
function kindOf(entry: Entry): string {
  return entry.type === "action" ? entry.action.type : decisionKindOf(entry);
}

/**
 * Returns a key made of a decision's kind and its node or link. Shrinking tries to remove all decisions with the same
 * key at once.
 */
function placeOf(entry: Entry): string {
  if (entry.type === "answer") return `${kindOf(entry)} ${entry.on}`;
  return `${kindOf(entry)} ${"node" in entry.action ? entry.action.node : ""}`;
}

function isDelay(entry: Entry): entry is Answer {
  if (entry.type === "action" || entry.isDefault || entry.value <= 0) return false;
  return entry.kind === "message" || entry.kind === "write";
}
