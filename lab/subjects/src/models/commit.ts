/**
 * The model checker's models of commit protocols. They check that no two nodes reach different outcomes (commit-AC1),
 * with crashes and arbitrary delays.
 */

import { Agreement, type CommitNode } from "@quorate/commit";
import { copy, type NodeId } from "@quorate/kernel";
import type { Envelope, History, Model } from "@quorate/lab/checker";

import { Site, siteFormat, type SiteVocabulary, type Votes } from "../commit/site.ts";

export interface CommitParameters {
  readonly participants: number;
  readonly crashes: number;
  /** Number of transactions, all with the same coordinator. */
  readonly transactions: number;
  readonly votes?: Votes | undefined;
  /** Whether messages arrive in time and crashed nodes stay down. Only then does a missing response mean a crash. */
  readonly synchronous?: boolean;
  /** Whether a partition separates the coordinator and the first participant from the others after the votes. */
  readonly partition?: boolean;
  /** Maximum number of timeouts on all nodes together; 0: no bound. */
  readonly timeouts?: number;
  /** Whether to suppress retransmissions of the first transaction's messages. */
  readonly sendsOnce?: boolean;
  /** Whether writes become durable in separate steps. Default: true, unless the model is synchronous. */
  readonly slowDisk?: boolean;
  /** Maximum number of messages in flight; 0: no bound. */
  readonly inFlight?: number;
}

const AGREEMENT: History<SiteVocabulary, Site, Agreement> = {
  initial: new Agreement(),
  after(before, _node, event) {
    const done = event.type === "reply" ? event.response : event.type === "output" && event.value;
    if (!done || done === "overloaded") return before;
    const agreement = copy(before);
    agreement.record(done.tx, done.outcome);
    return agreement;
  },
  broken: ({ broken }) => broken && `${Agreement.invariant.name}: ${broken}`,
};

const COORDINATOR = "c";

const SIDE: ReadonlySet<NodeId> = new Set([COORDINATOR, "p1"]);

function isCut({ from, to, message }: Envelope<SiteVocabulary>): boolean {
  if (message.type === "prepare" || message.type === "vote") return false;
  return SIDE.has(from) !== SIDE.has(to);
}

/**
 * Builds the model of a commit protocol.
 * @param create - Creates the process of a node.
 * @param isSymmetric - Whether participants are interchangeable, because the protocol never compares them by name or
 *   position.
 */
export function commitModel(
  {
    participants,
    crashes,
    transactions,
    votes = ["yes", "no"],
    synchronous = false,
    partition = false,
    inFlight = 0,
    timeouts = 0,
    sendsOnce = false,
    slowDisk = !synchronous,
  }: CommitParameters,
  create: () => CommitNode,
  isSymmetric = true,
): Model<SiteVocabulary, Site, Agreement> {
  const ids = Object.freeze(Array.from({ length: participants }, (_, i) => `p${i + 1}`));
  return {
    nodes: [COORDINATOR, ...ids],
    create: () => new Site(create(), votes),
    network: "merging",
    synchronous,
    disk: slowDisk ? "asynchronous" : "instant",
    ...(synchronous ? { restarts: "never" } : {}),
    ...(partition ? { loses: isCut } : {}),
    format: siteFormat,
    asks: Array.from({ length: transactions }, () => ({ node: COORDINATOR, request: ids })),
    budgets: {
      crashes,
      ...(inFlight === 0 ? {} : { inFlight }),
      ...(timeouts === 0 ? {} : { timeouts }),
      ...(sendsOnce ? { timeoutsOf: { "resend:c.1.1": 0 } } : {}),
    },
    history: AGREEMENT,
    markOf: (note) => (note.type === "decided" ? note.outcome : note.type),
    marks: ["committed", "aborted", "acknowledged", "inDoubt"],
    ...(isSymmetric && !partition ? { symmetry: { nodes: ids, alike: ["participants", "asked"] } } : {}),
  };
}
