/**
 * Describes the replica to the simulator. It runs the production class on Raft, with a journal of commands as its state
 * machine.
 */

import { Replica, REPLICA_DEFAULTS, type ReplicaConfig, replicaFormat, replicaMessageCodec } from "@quorate/consensus";
import { Journal, journalText, replicaInvariants } from "@quorate/consensus/conformance";
import {
  raftDefaults,
  Raft,
  type RaftConfig,
  raftEngine,
  raftFormat,
  type RaftVocabulary,
} from "@quorate/consensus/raft";
import { type Cluster, type Parameters, type Settings, type Subject, substitution } from "@quorate/lab";

import { replicaBugs } from "./bugs.ts";
import { CLIENT_INVARIANTS, type JournalReplica, MARKS, ReplicaWorkload, type JournalVocabulary } from "./workload.ts";

const substitute = substitution(raftEngine.placeholderOf);

const parameters: Parameters = {
  nodes: { summary: "number of nodes, all voters", fallback: 3, min: 1, max: 9, swarm: [3, 3, 5] },
  checkpointBytes: {
    summary: "log bytes after which the state is checkpointed",
    fallback: 500,
    min: 1,
    max: 1 << 30,
    swarm: [200, 1_000, 1 << 20],
  },
  keepBytes: { summary: "log bytes kept behind a checkpoint", fallback: 500, min: 1, max: 1 << 30, swarm: [1, 500] },
  batchBytes: { summary: "maximum bytes in one batch", fallback: 1 << 18, min: 1, max: 1 << 30, swarm: [40, 1 << 18] },
  sessions: {
    summary: "maximum number of client sessions that are kept",
    fallback: 10_000,
    min: 1,
    max: 1 << 20,
    swarm: [2, 10_000],
  },
  leaseReads: { summary: "1: a leader serves reads under a lease", fallback: 0, min: 0, max: 1, swarm: [0, 1] },
  releases: {
    summary: "2: nodes start with an earlier release, small batches and no leases, and are upgraded",
    fallback: 1,
    min: 1,
    max: 2,
  },
};

/**
 * Maximum unacknowledged bytes in a snapshot transfer. It is smaller than most snapshots in these simulations, so that
 * a transfer takes several round trips.
 */
const TRANSFER_BYTES = 500;

const COMMANDS_PER_PIECE = 20;
/** The replica's retry interval. It is short, so that some snapshot transfers time out while a node is down. */
const RETRY_MS = 100;

/** Maximum bytes in one batch for the older software release, which nodes run before a simulated upgrade. */
const OLD_BATCH_BYTES = 40;

export const replica: Subject<JournalVocabulary, JournalReplica> = {
  name: "replica",
  version: 1,
  summary: "a replicated state machine on Raft: batches, sessions, reads, snapshots",
  parameters,
  invariants: () => [...replicaInvariants<RaftVocabulary>(), ...CLIENT_INVARIANTS],
  marks: MARKS,
  bugs: replicaBugs.map(({ bug }) => bug),
  format: replicaFormat(raftFormat, journalText),
  messages: replicaMessageCodec(raftEngine.messages),
  placeholderOf(record) {
    const inner = record.type === "log" ? substitute(record.record) : undefined;
    return inner && { ...inner, record: { type: "log", record: inner.record } };
  },
  open,
};

function open(settings: Settings, bug: string | undefined): Cluster<JournalVocabulary, JournalReplica> {
  const nodes = Array.from({ length: settings["nodes"]! }, (_, i) => `n${i + 1}`);
  const leases = settings["leaseReads"] === 1;
  const initial = { voters: nodes, outgoing: [], learners: [] };
  // Leave Raft's `breaksTies` option off, because the recorded regression runs were found without it.
  const raft: RaftConfig = { ...raftDefaults(initial), leaseReads: leases, breaksTies: false };
  const config: ReplicaConfig = {
    ...REPLICA_DEFAULTS,
    checkpointBytes: settings["checkpointBytes"]!,
    keepBytes: settings["keepBytes"]!,
    batchBytes: settings["batchBytes"]!,
    sessions: settings["sessions"]!,
    transferBytes: TRANSFER_BYTES,
    retryMs: RETRY_MS,
  };
  const releases = settings["releases"]!;
  const mutant = replicaBugs.find((each) => each.bug.name === bug);
  return {
    nodes,
    tolerates: {
      lost: (nodes.length - 1) >> 1,
      driftPermille: raft.clockDriftPermille,
      clockSteps: !leases,
      wipe: false,
    },
    releases,
    recoveryMs: 60 * raft.electionMs,
    create(_node, release) {
      // Without an upgrade, all nodes run the last release from the start.
      const old = release + 1 < releases;
      const log = new Raft(old ? { ...raft, leaseReads: false } : raft);
      const own = old ? { ...config, batchBytes: OLD_BATCH_BYTES } : config;
      const isMutant = mutant !== undefined && release >= (mutant.release ?? 0);
      return new (isMutant ? mutant.Replica : Replica)(log, new Journal(COMMANDS_PER_PIECE), own);
    },
    workload: (simulation) => new ReplicaWorkload(simulation, nodes, { leases }),
  };
}
