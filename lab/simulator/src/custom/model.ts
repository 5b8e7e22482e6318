/** Turns a user's protocol definition into a model for the model checker. */

import type { Broken, NodeId, Process, RequestId, Vocabulary } from "@quorate/kernel";

import type { Ask, HistoryEvent, Model } from "../checker/model.ts";
import { randomOf } from "../run/clients.ts";
import { RunError } from "../run/run.ts";
import type { Settings } from "../subject.ts";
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

type AnyProcess = Process<Vocabulary>;

/** The requests and responses of a run so far. */
interface Calls {
  /** A logical clock that advances with each request and each response. */
  readonly clock: number;
  readonly unanswered: readonly { readonly id: RequestId; readonly asked: Unanswered }[];
  readonly answers: readonly Answered<Vocabulary>[];
  readonly broken: string | undefined;
}

/** Returns the limits of the search, which `quorate check --set` can change. */
export function customLimits({ check = {} }: ProtocolDefinition): Settings {
  const { nodes = 2, crashes = 1, timeouts = 2, duplicates = 1 } = check;
  return { nodes, crashes, timeouts, duplicates };
}

/** @param limits - A value for each name that {@link customLimits} returns. */
export function customModel(
  definition: ProtocolDefinition,
  limits: Settings,
  bug: string | undefined,
): Model<Vocabulary, AnyProcess, Calls> {
  const { nodes: size = 0, crashes = 0, timeouts = 0, duplicates = 0 } = limits;
  if (size < 1) throw new RunError("`nodes` must be at least 1");
  const nodes = nodeNames(size);
  const history = {
    initial: { clock: 0, unanswered: [], answers: [], broken: undefined },
    after: (calls: Calls, node: NodeId, event: HistoryEvent<Vocabulary, AnyProcess>) =>
      after(definition, calls, node, event),
    broken: ({ broken }: Calls) => broken,
  };
  // A history multiplies the number of states, so it is only kept if some property needs it.
  const needsHistory = (definition.responses ?? definition.linearizable) !== undefined;
  return {
    nodes,
    create: (node) => createProcess(definition, bug, node, nodes),
    network: "bag",
    asks: asksOf(definition, nodes),
    budgets: { crashes, timeouts, duplicates },
    ...(needsHistory ? { history } : {}),
    always(view) {
      const running = view.nodes.flatMap(({ id, process }) => (process === undefined ? [] : [[id, process] as const]));
      const processes = running.map(([, process]) => process);
      return brokenText(firstBroken(definition.invariants, [processes], () => statesText(running)));
    },
  };
}

function asksOf(definition: ProtocolDefinition, nodes: readonly NodeId[]): readonly Ask<Vocabulary, AnyProcess>[] {
  const listed = definition.check?.requests;
  if (listed !== undefined) {
    return Object.entries(listed).flatMap(([node, requests]) => {
      if (!nodes.includes(node) || !Array.isArray(requests)) {
        throw new RunError(`\`check.requests.${node}\` must be a list of requests for one of ${nodes.join(", ")}`);
      }
      return requests.map((request: unknown) => ({ node, request }));
    });
  }
  if (definition.request === undefined) return [];
  // Each node gets two requests, so that the second can observe what became of the first.
  return [...nodes, ...nodes].map((node, i) => ({
    node,
    request: called("request", () => definition.request?.(randomOf(1, i), i + 1)),
  }));
}

function after(
  definition: ProtocolDefinition,
  calls: Calls,
  node: NodeId,
  event: HistoryEvent<Vocabulary, AnyProcess>,
): Calls {
  const clock = calls.clock + 1;
  if (event.type === "request") {
    const asked = { node, request: event.request, call: clock };
    return { ...calls, clock, unanswered: [...calls.unanswered, { id: event.id, asked }] };
  }
  if (event.type !== "reply" || calls.broken !== undefined) return calls;
  const open = calls.unanswered.findLast(({ id, asked }) => id === event.id && asked.node === node);
  if (open === undefined) return calls;
  const unanswered = calls.unanswered.filter((each) => each !== open);
  if (isRefusal(definition, event.response)) return { ...calls, clock, unanswered };
  const answered = { ...open.asked, response: event.response, ret: clock };
  const answers = [...calls.answers, answered];
  let broken = firstBroken(definition.responses, [answered, calls.answers], () => operationText(answered));
  if (broken === undefined && definition.linearizable !== undefined) {
    const verdict = judgeOperations(definition.linearizable, [...answers, ...unanswered.map(({ asked }) => asked)]);
    if (verdict.verdict === "unknown")
      throw new RunError("a history is too long to judge; list fewer `check.requests`");
    if (verdict.verdict === "illegal") broken = { invariant: LINEARIZABLE, text: verdict.explanation };
  }
  return { clock, unanswered, answers, broken: brokenText(broken) };
}

function brokenText(broken: Broken | undefined): string | undefined {
  return broken && `${broken.invariant}: ${broken.text}`;
}
