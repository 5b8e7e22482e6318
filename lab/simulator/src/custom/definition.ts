/**
 * How a user describes a protocol to the `quorate` command. A built-in protocol has a `Subject` for the simulator and a
 * `Model` for the model checker. For a user's protocol, both are derived from this much smaller definition, so the two
 * tools test the same properties.
 */

import {
  checkOptionNames,
  checkWholeNumber,
  type NodeId,
  type OptionNames,
  type Process,
  type Random,
  refuseAsync,
  shownValue,
  type Vocabulary,
} from "@quorate/kernel";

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
  create(this: void, node: NodeId, nodes: readonly NodeId[]): P & Process<V>;
  /** The number of nodes in a simulation. Default: 3. */
  readonly nodes?: number;
  /** Creates a client's request. `number` is different for each request, which makes it a good value to write. */
  request?(this: void, random: Random, number: number): V["Request"];
  /** Recognises a response which says that the request had no effect, such as "not the leader". No property sees it. */
  isRefusal?(this: void, response: V["Response"]): boolean;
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
    apply(this: void, state: State, request: V["Request"]): { readonly state: State; readonly response: V["Response"] };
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

type Part<Name extends keyof ProtocolDefinition> = NonNullable<ProtocolDefinition[Name]>;

const DEFINITION: OptionNames<ProtocolDefinition> = {
  create: true,
  nodes: true,
  request: true,
  isRefusal: true,
  invariants: true,
  responses: true,
  eventually: true,
  linearizable: true,
  recoveryMs: true,
  tolerates: true,
  check: true,
  bugs: true,
};
const LINEARIZABLE: OptionNames<Part<"linearizable">> = { initial: true, apply: true };
const TOLERATES: OptionNames<Part<"tolerates">> = { lost: true, driftPermille: true, clockSteps: true };
const CHECK: OptionNames<Part<"check">> = {
  nodes: true,
  requests: true,
  crashes: true,
  timeouts: true,
  duplicates: true,
};

/**
 * Describes your protocol to `quorate simulate`, `check`, `replay`, `exam` and `lab`. Make the result the default
 * export of a module, and give those commands the module's path.
 *
 * @throws TypeError or RangeError if an option is unknown or invalid, or if a function is `async`.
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
  checkOptionNames(definition, DEFINITION);
  const { request, isRefusal, responses, linearizable, tolerates = {}, check = {}, bugs = {} } = definition;
  checkOptionNames(tolerates, TOLERATES, "tolerates");
  checkOptionNames(check, CHECK, "check");

  checkFunctions({ create: definition.create, ...(request && { request }), ...(isRefusal && { isRefusal }) });
  for (const name of ["invariants", "responses", "eventually", "bugs"] as const) {
    checkFunctions(definition[name] ?? {}, name);
  }
  if (linearizable !== undefined) {
    checkOptionNames(linearizable, LINEARIZABLE, "linearizable");
    checkFunctions({ apply: linearizable.apply }, "linearizable");
  }
  if ((responses ?? linearizable) !== undefined && request === undefined) {
    throw new TypeError("the protocol needs a `request` function, or there would be no response to check");
  }

  checkWholeNumber("nodes", definition.nodes, 1);
  checkWholeNumber("recoveryMs", definition.recoveryMs, 0);
  checkWholeNumber("check.nodes", check.nodes, 1);
  for (const name of ["lost", "driftPermille"] as const) checkWholeNumber(`tolerates.${name}`, tolerates[name], 0);
  for (const name of ["crashes", "timeouts", "duplicates"] as const) checkWholeNumber(`check.${name}`, check[name], 0);
  if (typeof (tolerates.clockSteps ?? false) !== "boolean")
    throw new TypeError("tolerates.clockSteps must be a boolean");
  // A bug's name appears in the text that `quorate replay` takes, and that text must work in a shell without quotes.
  const odd = Object.keys(bugs).find((name) => !/^[\w-]+$/.test(name));
  if (odd !== undefined) throw new RangeError(`the bug "${odd}" needs a name of letters, digits and dashes`);
  return definition;
}

/** Checks that every property is a synchronous function. `owner` is the name of the option that holds them. */
function checkFunctions(functions: object, owner?: string): void {
  if (typeof functions !== "object" || Array.isArray(functions)) {
    throw new TypeError(`${owner} must be an object with named functions`);
  }
  for (const [name, value] of Object.entries(functions)) {
    const path = owner === undefined ? name : `${owner}.${name}`;
    if (typeof value !== "function") throw new TypeError(`${path} is ${shownValue(value)}, but must be a function`);
  }
  refuseAsync(functions, Object.keys(functions));
}
