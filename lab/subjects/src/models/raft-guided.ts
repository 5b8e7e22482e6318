/**
 * Models that target bugs in Raft that random runs rarely find, because three unlikely events must
 * happen in a row. Each search begins in a state in which the first of them has happened, and
 * explores all continuations within a small budget.
 */

import type { Raft, RaftVocabulary } from "@quorate/consensus/raft";
import { type Action, check, type Envelope, Path, type Verdict } from "@quorate/lab/checker";

import { firstLeader, type LogModel, type LogParameters } from "./log.ts";
import type { RunOptions } from "./checkable.ts";
import { type CreateRaft, raftModel } from "./raft.ts";
import { forget, isBetween, type LogRun, propose } from "./steering.ts";

type RaftModel = LogModel<RaftVocabulary, Raft>;

/** The state in which a search begins, and the bug that it targets. */
export interface GuidedSearch {
  readonly name: string;
  /** Name of the planted bug. */
  readonly bug: string;
  /** Describes in words the state in which the search begins. */
  readonly begins: string;
  readonly model: (create: CreateRaft | undefined) => RaftModel;
  readonly from: (model: RaftModel) => readonly Action<RaftVocabulary>[];
}

const NARROW: LogParameters = {
  nodes: 3,
  elections: 2,
  heartbeats: 0,
  quorumChecks: 0,
  proposals: 1,
  proposers: ["n1"],
  crashes: 1,
  terms: 2,
  inFlight: 4,
  electionsOnly: false,
  slowDisk: true,
};

const [A, B, C, D] = ["n1", "n2", "n3", "n4"] as const;

export const RAFT_GUIDED: readonly GuidedSearch[] = [
  {
    name: "leader-counts-itself",
    bug: "leader-counts-itself-first",
    begins: "a leader of term 1",
    model: (create) => raftModel({ ...NARROW, elections: 1 }, create),
    from: firstLeader,
  },
  {
    name: "figure-8",
    bug: "commits-earlier-terms",
    begins: "a leader of term 3 that holds an entry of term 1, where another server has one of term 2",
    model: (create) => oneEntryAtATime({ ...NARROW, elections: 1, terms: 4, slowDisk: false }, create),
    from: figure8,
  },
  {
    name: "campaigns-before-durable",
    bug: "campaigns-before-durable",
    begins: "an entry that a quorum has committed, and a follower that has not persisted it yet",
    model: (create) => raftModel({ ...NARROW, slowDisk: ["n2"] }, create),
    from: unsyncedTail,
  },
  {
    name: "snapshot-and-deposed-leader",
    bug: "ignores-the-senders-term",
    begins: "a snapshot from term 3 that ends with an entry of term 1, and a leader of term 2 that still runs",
    model: (create) =>
      oneEntryAtATime({ ...NARROW, nodes: 4, voters: 3, proposers: [B], terms: 4, slowDisk: false }, create),
    from: snapshotAfterFigure8,
  },
];

/**
 * Runs a guided search for a violated invariant.
 * @param create - The class to check. Default: the production class.
 */
export function searchGuided(
  { model, from }: GuidedSearch,
  options: RunOptions,
  create?: CreateRaft,
): Verdict<RaftVocabulary> {
  const made = model(create);
  return check(made, { ...options, from: from(made) });
}

/**
 * Builds a model in which each message carries only one entry, so that a server can receive just a part of the leader's
 * log.
 */
function oneEntryAtATime(parameters: LogParameters, create: CreateRaft | undefined): RaftModel {
  return raftModel({ ...parameters, appendBytes: 1 }, create);
}

/** Returns the steps of figure 8, (a) to (c), in the Raft paper (Ongaro & Ousterhout 2014), with three servers. */
function figure8(model: RaftModel): readonly Action<RaftVocabulary>[] {
  const path = Path.along(model, firstLeader(model));
  // (a) The first leader appends an entry that no other server receives.
  propose(path, A);
  // (b) The second server is elected for term 2 by the third, and appends an entry of its own.
  crash(path, B);
  crash(path, C);
  forget(path);
  lead(path, B, C);
  forget(path);
  // (c) The first server restarts, learns of term 2, and is elected for term 3.
  crash(path, A);
  path.timeout(A, "election");
  path.settle((envelope) => isBetween(envelope, A, C));
  forget(path);
  lead(path, A, C);
  forget(path, ({ to }) => to === B);
  // The search looks for (d): the second server, which has seen term 3, is elected for term 4.
  crash(path, B);
  path.timeout(B, "election");
  path.settle((envelope) => isBetween(envelope, B, C));
  forget(path, ({ from }) => from === B);
  return path.actions;
}

/**
 * Returns the steps to a state in which a quorum has committed an entry, and the second server has received it but not
 * persisted it.
 */
function unsyncedTail(model: RaftModel): readonly Action<RaftVocabulary>[] {
  const path = Path.along(model, firstLeader(model));
  propose(path, A);
  path.sync(A);
  path.settle((envelope) => isBetween(envelope, A, C));
  path.deliver(({ to, message }) => to === B && message.type === "append");
  forget(path);
  // The other servers restart, so they may vote for another leader at once.
  crash(path, A);
  crash(path, C);
  return path.actions;
}

/**
 * Returns the steps to a state in which the fourth server has installed a snapshot whose last entry is older than the
 * term in which it was committed. A deposed leader of a term in between has another entry at that index.
 */
function snapshotAfterFigure8(model: RaftModel): readonly Action<RaftVocabulary>[] {
  const path = Path.along(model, firstLeader(model));
  // As in figure 8, the leaders of terms 1 and 2 each append an entry at index 2 that no other server receives.
  propose(path, A);
  crash(path, B);
  crash(path, C);
  forget(path);
  lead(path, B, C);
  const isKept = ({ from, to }: Envelope<RaftVocabulary>): boolean => from === B && to === D;
  forget(path, (envelope) => !isKept(envelope));
  // The first server is elected for term 3, and commits its old entry together with a new one.
  crash(path, A);
  path.timeout(A, "election");
  path.settle((envelope) => isBetween(envelope, A, C));
  lead(path, A, C);
  path.settle((envelope) => isBetween(envelope, A, C));
  forget(path, (envelope) => !isKept(envelope));
  // A snapshot ends at the last entry that its sender has applied, which may be before the commit index.
  const sender = path.process(A)!;
  const request = { type: "install", meta: sender.snapshotMeta(2), senderTerm: sender.term } as const;
  path.perform({ type: "ask", node: D, ask: 0, request });
  return path.actions;
}

type Run = LogRun<RaftVocabulary, Raft>;

function crash(path: Run, node: string): void {
  path.perform({ type: "crash", node, kept: 0 });
}

/** Makes `candidate` campaign and win the election with `voter`'s vote. */
function lead(path: Run, candidate: string, voter: string): void {
  path.timeout(candidate, "election");
  const isLeader = (): boolean => path.process(candidate)?.role === "leader";
  while (!isLeader()) {
    path.deliver((envelope) => isBetween(envelope, candidate, voter));
    path.sync(candidate);
    path.sync(voter);
  }
}
