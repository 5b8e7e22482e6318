/**
 * Raft, Multi-Paxos and Zab in the protocol comparison. Each is wrapped in a `Replica`, as it is in every service. The
 * measured operation is that a leader commits a command.
 */

import {
  type EngineName,
  engines,
  LEADER_TIMES,
  type LogVocabulary,
  Replica,
  REPLICA_DEFAULTS,
  replicaMessageCodec,
  type ReplicaVocabulary,
} from "@quorate/consensus";
import { Journal } from "@quorate/consensus/conformance";
import { encode, type NodeId } from "@quorate/kernel";

import { type Measured, measured } from "./measured.ts";

/**
 * The random range of election timeouts grows by this much for each node. So even in a large cluster, one node usually
 * times out well before the others.
 */
const ELECTION_MS_PER_NODE = 50;

export const LOGS: readonly Measured[] = [
  ordered("Raft", "Ongaro 2014", "raft", 1_000),
  ordered("Multi-Paxos", "Lamport 2001", "paxos", 1_000),
  // Zab is measured with fewer nodes than the others, because its election takes a quadratic number of messages: every
  // node sends its vote to all others.
  ordered("Zab", "Junqueira et al. 2011", "zab", 100),
];

function ordered(name: string, source: string, engine: EngineName, nodesMax: number): Measured {
  const codec = replicaMessageCodec(engines[engine].messages);
  const open = (leaseReads: boolean) => (voters: readonly NodeId[]) => () => {
    const electionMs = Math.max(LEADER_TIMES.electionMs, voters.length * ELECTION_MS_PER_NODE);
    const log = engines[engine].create({ voters }, { electionMs, leaseReads });
    return new Replica(log, new Journal(), REPLICA_DEFAULTS);
  };
  return measured<ReplicaVocabulary<LogVocabulary, number>, Replica<LogVocabulary, number>>(
    {
      name,
      operation: "commit a command",
      published: `crashes of f of 2f+1 nodes (${source})`,
      nodesMax,
      open: open(false),
      leader: (simulation, members) => members.find((member) => simulation.process(member)?.log.role === "leader"),
      request: () => ({ type: "execute", command: new Uint8Array(0), timeMs: 0, once: undefined }),
      succeeded: ({ type }) => type === "executed" || type === "readable",
      arrives: ({ type }) => type === "applied",
      sizeOf: (message) => encode(codec, message).length,
    },
    {
      "linearizable read": { request: () => ({ type: "read", level: "linearizable" }) },
      "read with a lease": { open: open(true), request: () => ({ type: "read", level: "lease" }) },
    },
  );
}
