/** The messages and requests of a simulated cell: its replicas, its clients, and a file server. */

import type { ReplicaVocabulary } from "@quorate/consensus";
import type { MultiPaxosVocabulary } from "@quorate/consensus/paxos";
import type { NodeId, VocabularyOf } from "@quorate/kernel";
import type { Answer, Call, CellResult } from "@quorate/locks";

/** The vocabulary of the replica on a server. */
export type CellReplica = ReplicaVocabulary<MultiPaxosVocabulary, CellResult>;

/** An operation that a user of a client requests. */
export interface Operation {
  readonly type: "read" | "write" | "remove" | "close" | "lock" | "unlock";
  readonly path: string;
}

export type ClientNote = {
  readonly type: "cached" | "stale" | "failover" | "jeopardy" | "safe" | "expired" | "held";
};

/** The file server has received a write with a sequencer of this lock generation. */
export interface WriteNote {
  readonly type: "write";
  readonly client: NodeId;
  readonly generation: number;
  readonly isAccepted: boolean;
}

/** The file server has accepted a write with a sequencer of this lock generation. */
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
