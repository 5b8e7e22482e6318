/** The messages and requests of the simulated lock service, which consists of replicas, clients and a file server. */

import type { ReplicaVocabulary } from "@quorate/consensus";
import type { MultiPaxosVocabulary } from "@quorate/consensus/paxos";
import type { NodeId, VocabularyOf } from "@quorate/kernel";
import type { Answer, Call, CellResult } from "@quorate/chubby-protocol";

/** The message, request and other types of the replica that runs on each server. */
export type CellReplica = ReplicaVocabulary<MultiPaxosVocabulary, CellResult>;

/** An operation that the workload asks a client to perform. */
export interface Operation {
  readonly type: "read" | "write" | "remove" | "close" | "lock" | "unlock";
  readonly path: string;
}

export type ClientNote = { readonly type: "cached" | "stale" | "failover" | "jeopardy" | "safe" | "expired" | "held" };

/** Reports that the file server has received a write whose sequencer (fencing token) has this lock generation. */
export interface WriteNote {
  readonly type: "write";
  readonly client: NodeId;
  readonly generation: number;
  readonly isAccepted: boolean;
}

/** Records that the file server has accepted a write whose sequencer (fencing token) has this lock generation. */
export interface Written {
  readonly type: "written";
  readonly generation: number;
}

export type CellVocabulary = VocabularyOf<{
  Message:
    | { readonly type: "replica"; readonly message: CellReplica["Message"] }
    | { readonly type: "call"; readonly number: string; readonly call: Call }
    | { readonly type: "answer"; readonly number: string; readonly answer: Answer }
    | { readonly type: "write"; readonly sequencer: string };
  Timer: `replica:${CellReplica["Timer"]}` | "tick" | "session" | "call" | "work";
  Record: CellReplica["Record"] | Written;
  Request: Operation;
  Response: "done" | "refused";
  Note: { readonly type: "replica"; readonly note: CellReplica["Note"] } | ClientNote | WriteNote;
}>;
