/** The models of commit protocols for `quorate check`. */

import { type CommitNode, PaxosCommit, ThreePhaseCommit, TwoPhaseCommit } from "@quorate/commit";
import { check } from "@quorate/lab/checker";

import { PRESUMPTIONS } from "../commit/two-phase.ts";
import type { CheckableModel, Settings } from "./checkable.ts";
import { commitModel } from "./commit.ts";

const USUAL = {
  participants: 2,
  transactions: 1,
  crashes: 1,
  readOnly: 0,
  synchronous: 0,
  partition: 0,
  inFlight: 0,
  timeouts: 0,
  slowDisk: 1,
  sendsOnce: 0,
};

type Row = (model: string, summary: string, own: Settings, breaks?: string) => CheckableModel;

/**
 * Returns a function that defines models of one commit protocol.
 * @param create - Creates a node of the protocol from the model's settings.
 */
function rows(
  protocol: string,
  usual: Settings,
  create: (settings: Settings) => CommitNode,
  isSymmetric: boolean,
): Row {
  return (model, summary, own, breaks) => ({
    protocol,
    model,
    summary,
    settings: { ...USUAL, ...usual, ...own },
    ...(breaks === undefined ? {} : { breaks }),
    run(settings, options) {
      const all = { ...USUAL, ...settings };
      const parameters = {
        ...all,
        votes: all.readOnly === 1 ? (["yes", "no", "readOnly"] as const) : undefined,
        synchronous: all.synchronous === 1,
        partition: all.partition === 1,
        slowDisk: all.slowDisk === 1,
        sendsOnce: all.sendsOnce === 1,
      };
      return check(
        commitModel(parameters, () => create(settings), isSymmetric),
        options,
      );
    },
  });
}

const twoPhase = rows(
  "two-phase",
  { presumption: 0, cooperative: 0 },
  ({ presumption = 0, cooperative }) =>
    new TwoPhaseCommit({ presumption: PRESUMPTIONS[presumption] ?? "abort", cooperative: cooperative === 1 }),
  true,
);

const threePhase = rows(
  "three-phase",
  { quorum: 1 },
  ({ quorum }) => new ThreePhaseCommit({ quorum: quorum === 1 }),
  true,
);

/**
 * Defines models of Paxos Commit. The acceptors are the coordinator and two participants, or only the coordinator if
 * `faults` is 0.
 */
const paxosCommit = rows(
  "paxos-commit",
  { faults: 1, fast: 0 },
  ({ faults, fast }) => new PaxosCommit({ acceptors: faults === 0 ? ["c"] : ["c", "p1", "p2"], fast: fast === 1 }),
  false,
);

const SYNCHRONOUS = { quorum: 0, synchronous: 1, slowDisk: 0 };
const BOUNDED = { slowDisk: 0, sendsOnce: 1 };

export const COMMIT_MODELS: readonly CheckableModel[] = [
  twoPhase("crash", "all participants commit or all abort, while one crashes and disks are slow", {}),
  twoPhase("presumed-commit", "the same with presumed commit", { presumption: 1 }),
  twoPhase("cooperative", "the same with cooperative termination", { cooperative: 1 }),
  threePhase("crash", "without quorums, with crashes only", { ...SYNCHRONOUS, participants: 3 }),
  threePhase(
    "partition",
    "without quorums, with a partition",
    { ...SYNCHRONOUS, crashes: 0, partition: 1 },
    "commit-AC1",
  ),
  threePhase("quorum", "with quorums, crashes and late messages", { ...BOUNDED, timeouts: 2, inFlight: 3 }),
  paxosCommit("takeover", "a participant leads a ballot, with late messages", {
    ...BOUNDED,
    crashes: 0,
    timeouts: 1,
    inFlight: 4,
  }),
  paxosCommit("crash", "an acceptor crashes after it has accepted a ballot", {
    ...BOUNDED,
    participants: 1,
    timeouts: 2,
    inFlight: 4,
  }),
];
