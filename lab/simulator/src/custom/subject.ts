/**
 * Turns a user's protocol definition into a `Subject`, the interface through which the simulator runs the built-in
 * protocols.
 */

import { type Broken, type NodeId, plainText, type Process, type Random, type Vocabulary } from "@quorate/kernel";

import { play } from "../run/play.ts";
import { runOfSeed } from "../run/seeds.ts";
import { RunError } from "../run/run.ts";
import { COMMON } from "../run/scenario.ts";
import type { RunView, Settled, Subject, Workload } from "../subject.ts";
import { Tracer } from "../trace/trace.ts";
import type { Answered, ProtocolDefinition } from "./definition.ts";
import {
  called,
  createProcess,
  firstBroken,
  isRefusal,
  judgeOperations,
  LINEARIZABLE,
  nodeNames,
  operationText,
  statesText,
  type Unanswered,
} from "./properties.ts";

const UNDECIDED = {
  name: "undecided",
  text: "the search for a linearization gave up, so the rest of that run's history was not judged",
};
/** How many steps of a run {@link checkDeterminism} compares. */
const COMPARED_STEPS = 2_000;

/** @param name - The name by which a recorded run refers to the protocol. */
export function customSubject(name: string, definition: ProtocolDefinition): Subject {
  const { nodes: size = 3, recoveryMs = 30_000, tolerates, bugs = {}, linearizable } = definition;
  const properties = [
    ...Object.keys({ ...definition.invariants, ...definition.responses }),
    ...(linearizable === undefined ? [] : [LINEARIZABLE]),
  ];
  return {
    name,
    version: 1,
    summary: "a protocol of your own",
    parameters: { nodes: { summary: "number of nodes", fallback: size, min: 1, max: Math.max(size, 1_000) } },
    invariants: () => properties.map((each) => ({ name: each, sentence: each })),
    marks: linearizable === undefined ? [] : [UNDECIDED],
    bugs: Object.keys(bugs).map((bug) => ({
      name: bug,
      sentence: "a bug that the module plants",
      breaks: [...properties, "stops", "livelock", "liveness"],
      scenarios: COMMON.map((scenario) => scenario.name),
    })),
    format: {
      message: plainText,
      record: plainText,
      request: plainText,
      response: plainText,
      output: plainText,
      note: plainText,
      state: plainText,
    },
    open(settings, bug) {
      const nodes = nodeNames(settings["nodes"]!);
      return {
        nodes,
        tolerates: {
          lost: Math.min(tolerates?.lost ?? 0, nodes.length - 1),
          driftPermille: tolerates?.driftPermille ?? 100,
          clockSteps: tolerates?.clockSteps ?? false,
          wipe: false,
        },
        releases: 1,
        recoveryMs,
        create: (node) => createProcess(definition, bug, node, nodes),
        workload: (view) => new CustomWorkload(definition, nodes, view),
      };
    },
  };
}

/**
 * Checks that a protocol is deterministic, by simulating the beginning of one seed twice. Replaying a seed, shrinking
 * and model checking all assume that a run can be repeated, and silently give misleading results if it cannot.
 * @throws RunError if the two runs differ.
 */
export function checkDeterminism(subject: Subject): void {
  const run = runOfSeed(subject, 1, { given: {}, scenario: "partitions" });
  const [first, second] = [1, 2].map(() => {
    const spectator = new Tracer(subject.format);
    play(subject, run, { spectator, budget: COMPARED_STEPS });
    return spectator.finish();
  });
  const differing = first!.find((event, i) => JSON.stringify(event) !== JSON.stringify(second![i]));
  if (differing === undefined) return;
  throw new RunError(
    `the same seed gave two different runs, from step ${differing.step} on ${differing.node ?? "the network"}. ` +
      "Use ctx.now and ctx.choose() instead of Date.now() and Math.random(), and keep all state in the process's fields",
  );
}

class CustomWorkload implements Workload {
  private readonly definition: ProtocolDefinition;
  private readonly nodes: readonly NodeId[];
  private readonly view: RunView;
  /**
   * The requests without a response, by their numbers. Those that timed out stay, because they may have taken effect.
   */
  private readonly unanswered: Map<number, Unanswered> = new Map();
  private readonly answers: Answered<Vocabulary>[] = [];
  /** Counts requests and responses, which orders them more exactly than their times in milliseconds. */
  private clock = 0;
  /**
   * The number of responses at which linearizability is checked next, or `Infinity` once a check has given up. A short
   * history is checked after each response, so that a shrunk run ends with the faulty response. A long history is
   * checked only when its length has doubled, to save time.
   */
  private nextJudged = 1;

  constructor(definition: ProtocolDefinition, nodes: readonly NodeId[], view: RunView) {
    this.definition = definition;
    this.nodes = nodes;
    this.view = view;
  }

  stepped(): Broken | undefined {
    return this.brokenOn(this.nodes, this.definition.invariants);
  }

  ask(op: number, random: Random, node: NodeId): unknown {
    const { definition } = this;
    if (definition.request === undefined) {
      // A run ends only after an operation has been served, and this protocol has no clients to wait for.
      this.view.settle({ type: "served" });
      return undefined;
    }
    const request = called("request", () => definition.request?.(random, op + 1));
    if (request === undefined) throw new RunError("`request` must return a request");
    this.unanswered.set(op, { node, request, call: ++this.clock });
    return request;
  }

  answered(op: number, response: unknown): Settled {
    const { definition, answers } = this;
    const answered = { ...this.unanswered.get(op)!, response, ret: ++this.clock };
    this.unanswered.delete(op);
    if (isRefusal(definition, response)) return { type: "refused", elsewhere: undefined };
    let broken = firstBroken(definition.responses, [answered, answers], () => operationText(answered));
    answers.push(answered);
    if (answers.length >= this.nextJudged) broken ??= this.judge();
    return broken === undefined ? { type: "served" } : { type: "broken", broken };
  }

  missing(core: readonly NodeId[]): string | undefined {
    const broken = this.brokenOn(core, this.definition.eventually);
    return broken && `"${broken.invariant}" is still false: ${broken.text}`;
  }

  ended(): void {
    const broken = this.nextJudged === Infinity ? undefined : this.judge();
    if (broken !== undefined) this.view.settle({ type: "broken", broken });
  }

  private brokenOn(nodes: readonly NodeId[], properties: ProtocolDefinition["invariants"]): Broken | undefined {
    if (properties === undefined) return undefined;
    const running = nodes.flatMap((node): [NodeId, Process<Vocabulary>][] => {
      const process = this.view.process(node);
      return process === undefined ? [] : [[node, process]];
    });
    return firstBroken(properties, [running.map(([, process]) => process)], () => statesText(running));
  }

  private judge(): Broken | undefined {
    const { linearizable } = this.definition;
    if (linearizable === undefined) return undefined;
    const { length } = this.answers;
    this.nextJudged = length < 32 ? length + 1 : 2 * length;
    const verdict = judgeOperations(linearizable, [...this.answers, ...this.unanswered.values()]);
    if (verdict.verdict === "illegal") return { invariant: LINEARIZABLE, text: verdict.explanation };
    if (verdict.verdict === "unknown") {
      this.nextJudged = Infinity;
      this.view.mark(UNDECIDED.name);
    }
    return undefined;
  }
}
