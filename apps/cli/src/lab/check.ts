/** `quorate check`: runs the model checker on protocols, and counts the states of published models. */

import { didYouMean, plainText, type Vocabulary } from "@quorate/kernel";
import { customLimits, customModel } from "@quorate/lab";
import { type Action, check as search, type Progress, type Verdict, type Violation } from "@quorate/lab/checker";
import { type Publication, PUBLICATIONS } from "@quorate/lab/published";
import {
  type CheckableModel,
  findPlanted,
  MODELS,
  PLANTABLE,
  plantedOf,
  type Settings,
  undetectableBugs,
} from "@quorate/subjects/models";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { isModule, loadModule } from "./modules.ts";
import { checkBug, protocolOf } from "./protocols.ts";

export interface CheckFlags {
  readonly published?: boolean;
  readonly bug?: string;
  readonly model?: string;
  readonly set?: readonly string[];
  readonly maxStates?: number;
  readonly reduce?: boolean;
  readonly json?: boolean;
}

/**
 * How many states of a user's protocol are explored by default. Without a limit, an infinite model would exhaust the
 * memory.
 */
const DEFAULT_MAX_STATES = 2_000_000;

/**
 * Checks the models of one protocol. The exit status is 1 if an invariant is violated, or if a state count differs from
 * the published one.
 */
export async function check(protocol: string | undefined, flags: CheckFlags, terminal: Terminal): Promise<ExitStatus> {
  if (flags.published === true) return countPublished(protocol, flags, terminal);
  const isOwn = protocol !== undefined && isModule(protocol);
  if (flags.bug !== undefined && !isOwn) return findBug(protocol, flags.bug, flags, terminal);
  const models = isOwn ? [await modelOfModule(protocol, flags)] : chosen(protocol, flags.model);
  let status: ExitStatus = EXIT.fine;
  for (const model of models) {
    const settings = withSettings(model, flags.set ?? []);
    const { verdict, seconds } = timed(terminal, flags, `${model.protocol} ${model.model}`, (tell) =>
      model.run(settings, {
        onProgress: tell,
        reduce: flags.reduce !== false,
        ...(flags.maxStates === undefined ? {} : { maxStates: flags.maxStates }),
      }),
    );
    if (flags.json === true) {
      terminal.write(`${JSON.stringify(record(model, settings, verdict, seconds))}\n`);
    } else terminal.write(report(model, settings, verdict, seconds, terminal));
    if (verdict.violation !== undefined && !isKnown(model, verdict)) status = EXIT.failed;
  }
  return status;
}

/** Returns the model of a user's protocol. */
async function modelOfModule(file: string, { bug, model, set = [] }: CheckFlags): Promise<CheckableModel> {
  if (model !== undefined)
    throw new CliError({ code: "usage", reason: "a module has only one model, so leave out --model" });
  checkBug(await protocolOf(file), bug);
  const { definition } = await loadModule(file);
  const settings = customLimits(definition);
  // List the model's client requests in the summary, because the check proves nothing about other requests.
  const { asks = [] } = customModel(definition, withSettings({ protocol: file, model: "model", settings }, set), bug);
  const requests = asks.map(({ node, request }) => `${node}: ${plainText(request)}`).join(", ");
  return {
    protocol: file,
    model: bug ?? "model",
    summary: requests === "" ? "without requests" : `with the requests ${requests}`,
    settings,
    run: (limits, options) =>
      search(customModel(definition, limits, bug), { maxStates: DEFAULT_MAX_STATES, ...options }),
  };
}

/** Whether the search found the violation that this model is expected to have. */
function isKnown({ breaks }: CheckableModel, { violation }: Verdict<Vocabulary>): boolean {
  return breaks !== undefined && violation?.invariant.startsWith(`${breaks}:`) === true;
}

function chosen(protocol: string | undefined, model: string | undefined): readonly CheckableModel[] {
  const protocols = [...new Set(MODELS.map((known) => known.protocol))];
  const usage = (reason: string): never => {
    throw new CliError({ code: "usage", reason });
  };
  if (protocol === undefined) {
    return usage(`name a protocol to check: ${protocols.join(", ")}, or use --published`);
  }
  const all = MODELS.filter((known) => known.protocol === protocol);
  if (all.length === 0) {
    return usage(`there are no models of "${protocol}"${didYouMean(protocol, protocols)}`);
  }
  if (model === undefined) return all;
  const one = all.filter((known) => known.model === model);
  const names = all.map((known) => known.model);
  if (one.length === 0) {
    usage(`${protocol} has no model "${model}", only ${names.join(", ")}${didYouMean(model, names)}`);
  }
  return one;
}

/** Returns a model's settings with overrides such as `crashes=2` applied. */
function withSettings(
  model: Pick<CheckableModel, "protocol" | "model" | "settings">,
  wanted: readonly string[],
): Settings {
  const settings: Record<string, number> = { ...model.settings };
  for (const text of wanted) {
    const match = /^(\w+)=(\d{1,9})$/.exec(text);
    const [, name = "", value = ""] = match ?? [];
    if (!Object.hasOwn(settings, name)) {
      const names = Object.keys(settings).join(", ");
      const reason = `--set ${text}: ${model.protocol} ${model.model} has NAME=NUMBER for ${names}`;
      throw new CliError({ code: "usage", reason });
    }
    settings[name] = Number(value);
  }
  return settings;
}

/** Plants a known bug and searches for it. The exit status is 0 if the bug is found. */
function findBug(protocol: string | undefined, bug: string, flags: CheckFlags, terminal: Terminal): ExitStatus {
  if (protocol === undefined || !PLANTABLE.includes(protocol)) {
    const near = protocol === undefined ? "" : didYouMean(protocol, PLANTABLE);
    const reason = `bugs can be planted in the models of ${PLANTABLE.join(", ")}${near}`;
    throw new CliError({ code: "usage", reason });
  }
  if (undetectableBugs(protocol).includes(bug)) {
    const instead = `quorate simulate ${protocol} --bug ${bug}`;
    const reason = `the models check neither reads nor liveness, and ${bug} affects nothing else; try ${instead}`;
    throw new CliError({ code: "usage", reason });
  }
  const names = plantedOf(protocol);
  if (!names.includes(bug)) {
    const reason = `${protocol} has no bug "${bug}", only ${names.join(", ")}${didYouMean(bug, names)}`;
    throw new CliError({ code: "usage", reason });
  }
  const [tell, wipe] = progressOf(terminal, flags);
  const { model, states, verdict } = findPlanted(protocol, bug, { maxStates: flags.maxStates, onProgress: tell });
  wipe();
  const { violation } = verdict;
  if (flags.json === true) {
    terminal.write(`${JSON.stringify({ protocol, bug, model, states, violation: violationJson(violation) })}\n`);
  } else if (violation === undefined) {
    terminal.write(`${bug}: ${terminal.paint("red", "not found")} in ${grouped(states)} states\n`);
  } else {
    const found = terminal.paint("green", "found");
    terminal.write(`${bug}: ${found} by ${model} after ${grouped(states)} states\n`);
    terminal.write(`${runText(violation, terminal).join("\n")}\n`);
  }
  return violation === undefined ? EXIT.failed : EXIT.fine;
}

function countPublished(protocol: string | undefined, flags: CheckFlags, terminal: Terminal): ExitStatus {
  if (protocol !== undefined) {
    throw new CliError({ code: "usage", reason: "--published counts the states of all published models" });
  }
  let status: ExitStatus = EXIT.fine;
  for (const publication of PUBLICATIONS) {
    const { verdict, seconds } = timed(terminal, flags, publication.model, (onProgress) =>
      publication.count({ onProgress }),
    );
    const agrees = verdict.states === publication.published && verdict.violation === undefined;
    if (!agrees) status = EXIT.failed;
    terminal.write(
      flags.json === true
        ? publicationJson(publication, verdict.states, seconds)
        : publicationLine(publication, verdict.states, seconds, agrees, terminal),
    );
  }
  return status;
}

function publicationJson({ model, parameters, published }: Publication, states: number, seconds: number): string {
  return `${JSON.stringify({ model, parameters, states, published, seconds })}\n`;
}

function publicationLine(
  { model, parameters, published }: Publication,
  states: number,
  seconds: number,
  agrees: boolean,
  { paint }: Terminal,
): string {
  const sign = agrees ? paint("green", "as published") : paint("red", `published: ${grouped(published)}`);
  return `${model} (${settingsText(parameters)}): ${grouped(states)} states, ${sign}, ${seconds} s\n`;
}

/** Runs a search and shows its progress on a terminal. */
function timed<V extends Vocabulary>(
  terminal: Terminal,
  flags: CheckFlags,
  name: string,
  run: (tell: (progress: Progress) => void) => Verdict<V>,
): { readonly verdict: Verdict<V>; readonly seconds: number } {
  const begun = performance.now();
  const [tell, wipe] = progressOf(terminal, flags);
  const verdict = run((progress) => tell(name, progress));
  wipe();
  return { verdict, seconds: Math.round(performance.now() - begun) / 1000 };
}

/** Returns two functions: one shows a search's progress on the terminal, and the other clears that line. */
function progressOf(
  terminal: Terminal,
  flags: CheckFlags,
): readonly [tell: (name: string, progress: Progress) => void, wipe: () => void] {
  const shows = terminal.interactive && flags.json !== true;
  let reportedMs = performance.now();
  let searched = "";
  let begun = reportedMs;
  const tell = (name: string, { states, depth, waiting }: Progress): void => {
    const now = performance.now();
    if (name !== searched) [searched, begun] = [name, now];
    if (!shows || now - reportedMs < 200) return;
    reportedMs = now;
    const rate = Math.round((1000 * states) / Math.max(1, now - begun));
    const line = `${name}: ${grouped(states)} states, depth ${depth}, ${grouped(waiting)} waiting, ${grouped(rate)}/s`;
    terminal.write(`\r\u001B[K${line}`);
  };
  return [tell, () => void (shows && terminal.write("\r\u001B[K"))];
}

function record(
  { protocol, model }: CheckableModel,
  settings: Settings,
  verdict: Verdict<Vocabulary>,
  seconds: number,
): object {
  const { states, transitions, depth, coverage, bounds, collisionProbability } = verdict;
  const { unreached, violation } = verdict;
  return {
    protocol,
    model,
    parameters: settings,
    states,
    transitions,
    depth,
    coverage,
    bounds: Object.fromEntries(bounds),
    collisionProbability,
    unreached,
    violation: violationJson(violation),
    seconds,
  };
}

function violationJson(violation: Violation<Vocabulary> | undefined): object | null {
  if (violation === undefined) return null;
  return { invariant: violation.invariant, trace: violation.trace.map(readable) };
}

/** An action as JSON, with bytes as lists of numbers. */
function readable(action: Action<Vocabulary>): unknown {
  return JSON.parse(JSON.stringify(action, (_, value: unknown) => (value instanceof Uint8Array ? [...value] : value)));
}

function report(
  checked: CheckableModel,
  settings: Settings,
  verdict: Verdict<Vocabulary>,
  seconds: number,
  terminal: Terminal,
): string {
  const { paint } = terminal;
  const { protocol, model, summary } = checked;
  const { states, depth, coverage, bounds, violation, unreached, collisionProbability } = verdict;
  // An incomplete search does not prove that the invariants hold.
  const fine = coverage === "stopped" ? paint("yellow", "holds so far") : paint("green", "holds");
  const broken = isKnown(checked, verdict) ? paint("yellow", "broken, as expected") : paint("red", "broken");
  const sign = violation === undefined ? fine : broken;
  const lines = [
    `${paint("bold", `${protocol} ${model}`)}: ${sign}; ${summary}`,
    `  ${grouped(states)} states, depth ${depth}, ${coverage}, ${seconds} s; ${settingsText(settings)}`,
  ];
  for (const [bound, count] of bounds) lines.push(`  bound: ${bound} (${grouped(count)} steps not explored)`);
  if (collisionProbability > 0) {
    lines.push(`  probability of a missed state: ${collisionProbability.toExponential(1)}`);
  }
  if (violation === undefined && unreached.length > 0) {
    lines.push(`  ${paint("yellow", "never reached")}: ${unreached.join(", ")}`);
  }
  if (violation !== undefined) lines.push(...runText(violation, terminal));
  return `${lines.join("\n")}\n`;
}

/** Formats a violated invariant and the shortest sequence of steps that leads to it. */
function runText({ invariant, lines }: Violation<Vocabulary>, { paint }: Terminal): readonly string[] {
  return [
    `  ${paint("red", invariant)}`,
    "  shortest run:",
    ...lines.map((line, i) => `  ${String(i + 1).padStart(4)}  ${line}`),
  ];
}

function settingsText(settings: Readonly<Record<string, number | boolean>>): string {
  return Object.entries(settings)
    .map(([name, value]) => `${name} ${value}`)
    .join(", ");
}

function grouped(count: number): string {
  return String(count).replaceAll(/\B(?=(\d{3})+$)/g, ",");
}
