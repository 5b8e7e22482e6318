/** The model of single-decree Paxos: at most one value is chosen, with several proposers and crashes. */

import { Synod, type SynodVocabulary } from "@quorate/consensus/paxos";
import type { Model } from "@quorate/lab/checker";

export interface SynodParameters {
  readonly acceptors: number;
  /** Number of nodes that propose a value of their own. */
  readonly proposers: number;
  /** Maximum number of retries with a new round, for all proposers together. */
  readonly attempts: number;
  readonly crashes: number;
  /** Maximum number of messages in flight; 0: no limit. */
  readonly inFlight: number;
  readonly slowDisk: boolean;
}

/** The distinct values that nodes have learned, in the order in which they were first learned. */
type Learnt = readonly string[];

/**
 * Builds the model of single-decree Paxos.
 * @param create - Creates a node. Pass it to check a variant with a planted bug.
 */
export function synodModel(
  { acceptors, proposers, attempts, crashes, inFlight, slowDisk }: SynodParameters,
  create: (acceptors: readonly string[]) => Synod = (ids) => new Synod({ acceptors: ids, retryMs: 100 }),
): Model<SynodVocabulary, Synod, Learnt> {
  const nodes = Object.freeze(Array.from({ length: acceptors }, (_, i) => `a${i + 1}`));
  return {
    nodes,
    create: () => create(nodes),
    network: "merging",
    disk: slowDisk ? "asynchronous" : "instant",
    asks: nodes.slice(0, proposers).map((node, i) => ({ node, request: Uint8Array.of(i + 1) })),
    budgets: { crashes, timeouts: attempts, ...(inFlight === 0 ? {} : { inFlight }) },
    history: {
      initial: [],
      after(learnt, _node, event) {
        if (event.type !== "output") return learnt;
        const value = event.value.join(".");
        return learnt.includes(value) ? learnt : [...learnt, value];
      },
      broken: (learnt) => (learnt.length > 1 ? `synod-B3: both ${learnt.join(" and ")} are chosen` : undefined),
    },
    markOf: (note) => note.type,
    marks: proposers > 1 ? ["proposing", "outbid", "adopted"] : ["proposing"],
    sometimes: { "a value is chosen": ({ history }) => history.length > 0 },
  };
}
