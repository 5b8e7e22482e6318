/** Runs the functions of a user's protocol definition, in the same way for the simulator and the model checker. */

import {
  type Broken,
  copy,
  fingerprint,
  isError,
  isProcess,
  type NodeId,
  plainText,
  type Process,
  shortFingerprint,
  synchronous,
  type Vocabulary,
} from "@quorate/kernel";

import { isSame } from "../checker/interning.ts";
import { judgeCalls, type Verdict } from "../judge/judge.ts";
import type { Call, Model } from "../judge/model.ts";
import { RunError } from "../run/run.ts";
import type { Answered, Holds, ProtocolDefinition } from "./definition.ts";

/** A request without a response so far. It may still take effect, or may have done so. */
export type Unanswered = Pick<Answered<Vocabulary>, "node" | "request" | "call">;

type Operation = Answered<Vocabulary> | Unanswered;

/** The name under which a history that is not linearizable is reported. */
export const LINEARIZABLE = "linearizable";
/** Limits the work of one linearizability check. The limit is low, because each run is checked several times. */
const JUDGE_BUDGET = 300_000;

/** Returns the names `n1` to `nN`. */
export function nodeNames(count: number): readonly NodeId[] {
  return Object.freeze(Array.from({ length: count }, (_, i) => `n${i + 1}`));
}

/** Creates a node's process, with the planted bug if one is named. */
export function createProcess(
  definition: ProtocolDefinition,
  bug: string | undefined,
  node: NodeId,
  nodes: readonly NodeId[],
): Process<Vocabulary> {
  const process = called(bug ?? "create", () =>
    bug === undefined ? definition.create(node, nodes) : definition.bugs?.[bug]?.(node, nodes),
  );
  if (process !== undefined && isProcess(process)) return process;
  throw new RunError(`\`${bug ?? "create"}\` must return an object with the methods onStart and onMessage`);
}

/**
 * Calls a user's function. Its errors are mistakes in the definition, so they end the command instead of failing a run.
 */
export function called<T>(name: string, call: () => T): T {
  let result: T;
  try {
    result = call();
  } catch (error) {
    // The first frame of the stack shows the user's line. The others are in the lab.
    const reason = isError(error) ? error.stack?.split("\n", 2).join(" ") : undefined;
    throw new RunError(`"${name}" has thrown ${reason ?? String(error)}`, { cause: error });
  }
  return synchronous(result, {}, name);
}

/** Returns the first of the named properties that does not hold. `context` describes the situation for the report. */
export function firstBroken<Args extends readonly unknown[]>(
  properties: Readonly<Record<string, (...args: Args) => Holds>> | undefined,
  args: Args,
  context: () => string,
): Broken | undefined {
  for (const [name, property] of Object.entries(properties ?? {})) {
    const result: unknown = called(name, () => property(...args));
    if (result === true) continue;
    if (result === false) return { invariant: name, text: context() };
    if (typeof result === "string") return { invariant: name, text: result };
    // A forgotten `return` must not count as a property that holds.
    throw new RunError(
      `"${name}" returned ${plainText(result)}, but must return true, false or a text that says what is wrong`,
    );
  }
  return undefined;
}

/** Describes the running nodes by their fields. */
export function statesText(running: readonly (readonly [NodeId, unknown])[]): string {
  return running.map(([node, process]) => `${node} has ${plainText(process)}`).join("; ");
}

export function operationText(operation: Operation): string {
  const { node, request } = operation;
  return "response" in operation
    ? `${node} answered "${plainText(request)}" with ${plainText(operation.response)}`
    : `${node} has not answered "${plainText(request)}"`;
}

export function isRefusal(definition: ProtocolDefinition, response: unknown): boolean {
  return called("isRefusal", () => definition.isRefusal?.(response)) === true;
}

/** Judges whether a single server, as the `linearizable` option describes it, could have given these responses. */
export function judgeOperations(
  server: NonNullable<ProtocolDefinition["linearizable"]>,
  operations: readonly Operation[],
): Verdict {
  // The linearizability checker treats `undefined` as "this result is impossible". The user's state may itself be
  // `undefined`, so we wrap it in an object.
  const model: Model<{ readonly state: unknown }, Operation> = {
    name: LINEARIZABLE,
    initial: { state: server.initial },
    apply({ state: before }, operation) {
      const result = called("apply", () => server.apply(copy(before), operation.request));
      if (Object(result) !== result || !("state" in result)) {
        throw new RunError("`linearizable.apply` must return { state, response }");
      }
      const { state, response } = result;
      const isPossible = "response" in operation ? isSame(response, operation.response) : !isSame(state, before);
      return isPossible ? { state } : undefined;
    },
    hash: shortFingerprint,
    equal: isSame,
    traits(operation) {
      const response = "response" in operation ? [operation.response] : [];
      return { effect: String(fingerprint([operation.request, ...response])), readOnly: false };
    },
  };
  const calls = operations.map((op): Call<Operation> => ({ op, call: op.call, ret: "ret" in op ? op.ret : undefined }));
  return judgeCalls(model, calls, { budget: JUDGE_BUDGET, describe: ({ op }) => operationText(op) });
}
