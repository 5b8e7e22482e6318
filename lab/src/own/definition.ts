/**
 * How a user describes a protocol to the `quorate` command. A built-in protocol has a `Subject` for the simulator and a
 * `Model` for the model checker. For a user's protocol, both are derived from this much smaller definition, so the two
 * tools test the same properties.
 */

import { type NodeId, type Process, type Random, refuseAsync, type Vocabulary } from "@quorate/kernel";

import { RunError } from "../run/run.ts";

/** The result of a property: `true` if it holds, otherwise `false` or a text that says what is wrong. */
export type Holds = boolean | string;

/** A client's request with its response. */
export interface Answered<V extends Vocabulary> {
  readonly node: NodeId;
  readonly request: V["Request"];
  readonly response: V["Response"];
  /**
   * When the request was sent. This is a counter of all requests and responses, not a time, so `a.ret < b.call` means
   * that `a` had been answered before `b` was sent.
   */
  readonly call: number;
  /** When the response arrived, on the same counter as `call`. */
  readonly ret: number;
}

/** A description of a protocol. Each property is listed under a name, which reports use when it fails. */
export interface ProtocolDefinition<V extends Vocabulary = Vocabulary, P = Process<V>, State = unknown> {
  /** Creates the process of a node, at every start. `nodes` has the names of all nodes: `n1`, `n2` and so on. */
  create(node: NodeId, nodes: readonly NodeId[]): P & Process<V>;
  /** The number of nodes in a simulation. Default: 3. */
  readonly nodes?: number;
  /** Creates a client's request. `number` is different for each request, which makes it a good value to write. */
  request?(random: Random, number: number): V["Request"];
  /** Recognises a response which says that the request had no effect, such as "not the leader". No property sees it. */
  isRefusal?(response: V["Response"]): boolean;
  /** Properties of the running nodes that must hold after every step. */
  readonly invariants?: Readonly<Record<string, (processes: readonly P[]) => Holds>>;
  /** Properties that must hold for every response. `earlier` has the responses before it, from all nodes. */
  readonly responses?: Readonly<Record<string, (answered: Answered<V>, earlier: readonly Answered<V>[]) => Holds>>;
  /**
   * Properties of the running nodes that must come true within `recoveryMs` after the faults end. Only the simulator
   * checks them.
   */
  readonly eventually?: Readonly<Record<string, (processes: readonly P[]) => Holds>>;
  /**
   * Checks that the protocol is linearizable. Describe how a single server would answer each request; the cluster's
   * responses must be ones that this server could have given.
   */
  readonly linearizable?: {
    readonly initial: State;
    apply(state: State, request: V["Request"]): { readonly state: State; readonly response: V["Response"] };
  };
  /** How long the cluster may take to answer a request again after the faults end. Default: 30,000 ms. */
  readonly recoveryMs?: number;
  /** The faults that the protocol tolerates, besides crashes, pauses, slow disks and an unreliable network. */
  readonly tolerates?: {
    /** How many nodes may fail permanently while the others must still make progress. Default: 0. */
    readonly lost?: number;
    /** How much the clocks' rates may differ, in parts per thousand. Default: 100. */
    readonly driftPermille?: number;
    /** Whether clocks may jump forward. Default: false. */
    readonly clockSteps?: boolean;
  };
  /** The limits of `quorate check`. Keep them small, because the number of states grows exponentially. */
  readonly check?: {
    /** Number of nodes in the model. Default: 2. */
    readonly nodes?: number;
    /** The requests that each node receives, in order. Default: two for each node, made by `request`. */
    readonly requests?: Readonly<Record<NodeId, readonly V["Request"][]>>;
    /** Maximum number of crashes in a run. Default: 1. */
    readonly crashes?: number;
    /** Maximum number of timers that fire in a run. Default: 2. */
    readonly timeouts?: number;
    /** Maximum number of messages that are delivered twice in a run. Default: 1. */
    readonly duplicates?: number;
  };
  /**
   * Deliberately wrong versions of `create`, for `--bug NAME` and `quorate exam`. They show that your properties can
   * fail.
   */
  readonly bugs?: Readonly<Record<string, (node: NodeId, nodes: readonly NodeId[]) => Process<V>>>;
}

/** The shape of a definition: for each option, the `typeof` of its value, or the shape of its fields. */
interface Shape {
  readonly [option: string]: string | Shape;
}

/**
 * A wildcard. As a key, it matches any field name, such as the name of an invariant. As a value, it matches any type.
 */
const ANY = "*";
const FUNCTIONS: Shape = { [ANY]: "function" };
const SHAPE: Shape = {
  create: "function",
  nodes: "number",
  request: "function",
  isRefusal: "function",
  invariants: FUNCTIONS,
  responses: FUNCTIONS,
  eventually: FUNCTIONS,
  linearizable: { initial: ANY, apply: "function" },
  recoveryMs: "number",
  tolerates: { lost: "number", driftPermille: "number", clockSteps: "boolean" },
  check: {
    nodes: "number",
    requests: { [ANY]: "object" },
    crashes: "number",
    timeouts: "number",
    duplicates: "number",
  },
  bugs: FUNCTIONS,
};

/**
 * Describes your protocol to `quorate simulate`, `check`, `replay`, `exam` and `lab`. Make the result the default
 * export of a module, and give those commands the module's path.
 *
 * @throws Error if an option is unknown or invalid, or if a function is `async`.
 * @example
 * class Echo { onStart() {} onMessage() {} onRequest(ctx, id, number) { ctx.reply(id, number); } }
 * const protocol = defineProtocol({
 *   create: () => new Echo(),
 *   request: (random, number) => number,
 *   responses: { "echoes the request": ({ request, response }) => response === request },
 * });
 */
export function defineProtocol<V extends Vocabulary, P, State = unknown>(
  definition: ProtocolDefinition<V, P, State>,
): ProtocolDefinition<V, P, State> {
  checkShape(definition, SHAPE, "");
  if (typeof definition.create !== "function") throw new RunError("the protocol needs a `create` function");
  const { responses, linearizable, bugs = {} } = definition;
  if (linearizable !== undefined && typeof linearizable.apply !== "function") {
    throw new RunError("`linearizable` needs an `apply` function");
  }
  if ((responses ?? linearizable) !== undefined && definition.request === undefined) {
    throw new RunError("the protocol needs a `request` function, or there would be no response to check");
  }
  if (definition.nodes === 0 || definition.check?.nodes === 0) throw new RunError("`nodes` must be at least 1");
  // A bug's name appears in the text that `quorate replay` takes, and that text must work in a shell without quotes.
  const odd = Object.keys(bugs).find((name) => !/^[\w-]+$/.test(name));
  if (odd !== undefined) throw new RunError(`the bug "${odd}" needs a name of letters, digits and dashes`);
  return definition;
}

/** Rejects unknown options, because a misspelled `invariants` would otherwise check nothing and pass. */
function checkShape(given: unknown, shape: Shape, path: string): void {
  if (typeof given !== "object" || given === null || Array.isArray(given)) {
    throw new RunError(`${path === "" ? "the protocol" : `\`${path}\``} must be an object with named fields`);
  }
  refuseAsync(given, Object.keys(given));
  for (const [key, value] of Object.entries(given)) {
    const name = path === "" ? key : `${path}.${key}`;
    const expected = shape[key] ?? shape[ANY];
    if (expected === undefined) {
      throw new RunError(`there is no option \`${name}\`, only ${Object.keys(shape).join(", ")}`);
    }
    if (value === undefined || expected === ANY) continue;
    if (typeof expected !== "string") checkShape(value, expected, name);
    else if (typeof value !== expected) throw new RunError(`\`${name}\` must be of type ${expected}`);
    else if (expected === "number" && !(Number.isSafeInteger(value) && value >= 0)) {
      throw new RunError(`\`${name}\` is ${value}, but must be a whole number`);
    }
  }
}
