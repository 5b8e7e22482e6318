/**
 * The model checker's model of a replicated log, for any engine. It runs the production class on a few nodes, with
 * bounds on elections, entries and membership changes, and with disks that may be slow. A {@link LogEngine} supplies
 * the engine's invariants.
 */

import type { InitialMembers, LogRequest, LogVocabulary, MembershipChange, OrderedLog } from "@quorate/consensus";
import { type Format, type Invariant, type NodeId, utf8 } from "@quorate/kernel";
import { type Action, type Ask, type Model, Path, type View } from "@quorate/lab/checker";

export interface LogParameters {
  readonly nodes: number;
  /** The first `voters` nodes start as voters, and the others as learners. Default: all are voters. */
  readonly voters?: number;
  /** Only the first `candidates` nodes may lead. The others have priority 0. Default: all may lead. */
  readonly candidates?: number;
  /** Maximum number of election timeouts on all nodes together. */
  readonly elections: number;
  /** Maximum number of heartbeat timeouts of leaders. */
  readonly heartbeats: number;
  /** Maximum number of quorum checks of leaders. */
  readonly quorumChecks: number;
  /** Maximum number of timeouts of the engine's own timers, by name. */
  readonly timers?: Readonly<Record<string, number>>;
  readonly proposals: number;
  /**
   * Number of learners that the model's membership change promotes to voters. Each leader is asked to make this change
   * before it gets any other proposal.
   */
  readonly joins?: number;
  /** Number of initial voters that the model's membership change removes, starting with the last. */
  readonly leaves?: number;
  /** The nodes that receive proposals while they lead. Default: all. */
  readonly proposers?: readonly NodeId[];
  readonly crashes: number;
  /** Maximum number of messages that are duplicated. */
  readonly duplicates?: number;
  /** The highest term that the search explores; see {@link LogEngine.reached}. */
  readonly terms: number;
  /** Maximum number of messages in flight; 0: no bound. */
  readonly inFlight: number;
  /** Maximum bytes of entries in one message. Default: as in production. */
  readonly appendBytes?: number;
  /** Whether the messages of elected leaders are lost, so that only elections are checked. */
  readonly electionsOnly: boolean;
  /** Whether writes become durable in separate steps. Give a list of nodes to make only their disks slow. */
  readonly slowDisk: boolean | readonly NodeId[];
}

/** The parts of a model that differ between engines. */
export interface LogEngine<L extends LogVocabulary, P extends OrderedLog<L>, C> {
  /** Creates new invariants for each model. */
  invariants(): readonly Invariant<P>[];
  readonly format: Format<L, P>;
  settings(initial: InitialMembers, appendBytes: number | undefined): C;
  make(settings: C): P;
  /**
   * Define this if a node can know of a higher term than the one that it is in. `of` returns the highest term that the
   * node knows, and the search's bound on terms applies to that. `name` is the engine's word for a term (`term`,
   * `ballot` or `epoch`).
   */
  readonly reached?: { readonly name: string; of(log: P): number };
  /** Types of the messages that only an elected leader sends. */
  readonly leaders: readonly string[];
  markOf(note: L["Note"]): string;
  /** The coverage points (marks) that every election reaches. */
  readonly marks: readonly string[];
  /** Whether nodes are interchangeable, because the engine never compares their names. */
  readonly isSymmetric: boolean;
}

const TERM = { name: "term", of: ({ term }: { readonly term: number }): number => term };

export type LogModel<L extends LogVocabulary, P extends OrderedLog<L>> = Model<L, P>;

/**
 * Builds the model of a replicated log.
 * @param make - Creates a node's process. Pass it to check a variant with a planted bug.
 */
export function logModel<L extends LogVocabulary & { Message: { readonly type: string } }, P extends OrderedLog<L>, C>(
  engine: LogEngine<L, P, C>,
  parameters: LogParameters,
  make: (settings: C) => P = (settings) => engine.make(settings),
): LogModel<L, P> {
  const { elections, heartbeats, quorumChecks, crashes, duplicates = 0, terms } = parameters;
  const { reached = TERM } = engine;
  const nodes = Object.freeze(Array.from({ length: parameters.nodes }, (_, i) => `n${i + 1}`));
  const settings = engine.settings(foundingOf(nodes, parameters), parameters.appendBytes);
  const changes = changesOf(nodes, parameters);
  return {
    nodes,
    create: () => make(settings),
    network: "merging",
    format: engine.format,
    ...(parameters.electionsOnly ? { loses: ({ message }) => engine.leaders.includes(message.type) } : {}),
    disk: (node) => (isSlow(parameters.slowDisk, node) ? "asynchronous" : "instant"),
    asks: (parameters.proposers ?? nodes).flatMap((node) => asksOf<L, P>(node, changes, parameters)),
    budgets: {
      crashes,
      ...(duplicates === 0 ? {} : { duplicates }),
      ...(parameters.inFlight === 0 ? {} : { inFlight: parameters.inFlight }),
      timeoutsOf: { election: elections, heartbeat: heartbeats, quorum: quorumChecks, ...parameters.timers },
    },
    beyond: (log) => (reached.of(log) > terms ? `${reached.name} at most ${terms}` : undefined),
    invariants: engine.invariants(),
    markOf: (note) => engine.markOf(note),
    marks: elections > 0 ? engine.marks : [],
    ...(parameters.electionsOnly ? {} : { sometimes: sometimesOf(changes) }),
    ...(engine.isSymmetric && isAlike(parameters, changes)
      ? { symmetry: { nodes, alike: ["config", "configuration"] } }
      : {}),
  };
}

/** The steps by which the first node becomes the leader of term 1, and all others follow it. */
export function firstLeader<L extends LogVocabulary, P extends OrderedLog<L>>(
  model: LogModel<L, P>,
): readonly Action<L>[] {
  const path = new Path(model);
  path.startAll();
  path.timeout(model.nodes[0]!, "election");
  path.settle();
  path.timeout(model.nodes[0]!, "heartbeat");
  path.settle();
  return path.actions;
}

function foundingOf(nodes: readonly NodeId[], parameters: LogParameters): InitialMembers {
  const { voters = nodes.length, candidates = nodes.length } = parameters;
  const traits = nodes.slice(candidates).map((node) => ({ node, address: "", priority: 0 }));
  return Object.freeze({
    voters: Object.freeze(nodes.slice(0, voters)),
    outgoing: [],
    learners: nodes.slice(voters),
    traits,
  });
}

function changesOf(nodes: readonly NodeId[], parameters: LogParameters): MembershipChange[] {
  const { voters = nodes.length, joins = 0, leaves = 0 } = parameters;
  return [
    ...nodes.slice(voters, voters + joins).map((node) => ({ type: "promote", node }) as const),
    ...nodes.slice(voters - leaves, voters).map((node) => ({ type: "remove", node }) as const),
  ];
}

function asksOf<L extends LogVocabulary, P extends OrderedLog<L>>(
  node: NodeId,
  changes: readonly MembershipChange[],
  { proposals }: LogParameters,
): Ask<L, P>[] {
  const requests: LogRequest[] = Array.from({ length: proposals }, (_, i) => ({
    type: "propose",
    data: utf8("xyz"[i] ?? `x${i}`),
  }));
  if (changes.length > 0) requests.unshift({ type: "reconfigure", changes, basedOn: undefined });
  return requests.map((request) => ({ node, request, when: (log) => log.role === "leader" }));
}

type LogView = Pick<View<never, OrderedLog<LogVocabulary>, unknown>, "nodes">;

/** Returns conditions that some state of the search must satisfy. If none does, the model checks less than intended. */
function sometimesOf(changes: readonly MembershipChange[]): Record<string, (view: LogView) => boolean> {
  const reached = (holds: (log: OrderedLog<LogVocabulary>) => boolean) => (view: LogView) =>
    view.nodes.some(({ process }) => process !== undefined && holds(process));
  return {
    "an entry is committed": reached(({ commitIndex }) => commitIndex > 0),
    ...(changes.length > 0 && {
      "a change is committed": reached(
        ({ configurationIndex, commitIndex }) => configurationIndex > 0 && configurationIndex <= commitIndex,
      ),
    }),
  };
}

function isSlow(slow: LogParameters["slowDisk"], node: NodeId): boolean {
  return typeof slow === "boolean" ? slow : slow.includes(node);
}

/** Whether all nodes have the same parameters. */
function isAlike(parameters: LogParameters, changes: readonly MembershipChange[]): boolean {
  const { nodes, voters = nodes, candidates = nodes, proposers, slowDisk } = parameters;
  const same = voters === nodes && candidates === nodes && changes.length === 0;
  return same && proposers === undefined && typeof slowDisk === "boolean";
}
