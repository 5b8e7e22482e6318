/** Transcripts of replicas on Raft, with the journal as their state machine. */

import { InvariantChecker } from "@quorate/kernel";
import type { ScriptAdapter } from "@quorate/lab";

import { raftFormat } from "../raft/format.ts";
import { raftInvariants } from "../raft/invariants.ts";
import { parseLogRequest, raftConfig } from "../raft/script-adapter.fixture.ts";
import type { RaftVocabulary } from "../raft/messages.ts";
import { Raft } from "../raft/raft.ts";
import { REPLICA_DEFAULTS, type ReplicaConfig } from "./config.ts";
import { replicaFormat } from "./format.ts";
import { replicaInvariants } from "./invariants.ts";
import { Journal, journalText } from "./journal.ts";
import type { ReplicaRequest, ReplicaVocabulary } from "./messages.ts";
import { Replica } from "./replica.ts";

function parseRequest(words: readonly string[]): ReplicaRequest {
  const [verb, first = "", second, third] = words;
  switch (verb) {
    case "execute": {
      const once = second === undefined ? undefined : { session: second, sequence: Number(third) };
      return { type: "execute", command: new TextEncoder().encode(first), timeMs: 0, once };
    }
    case "open":
      return { type: "open", timeMs: 0 };
    case "read":
      return { type: "read", level: first === "lease" || first === "local" ? first : "linearizable" };
    case "checkpoint":
      return { type: "checkpoint" };
    default: {
      const request = parseLogRequest(words);
      const { type } = request;
      const isOwn = type === "transfer" || type === "reconfigure" || type === "seal";
      if (isOwn || type === "health") return request;
      throw new Error(`a replica has no request ${verb}`);
    }
  }
}

function replicaConfig(settings: ReadonlyMap<string, string>): ReplicaConfig {
  const config: { [key: string]: number } = { ...REPLICA_DEFAULTS };
  for (const [name, value] of settings) {
    if (name in config) config[name] = Number(value);
  }
  // The cast is safe, because the loop above only changes the values of existing settings.
  return config as unknown as ReplicaConfig;
}

export function replicaScriptAdapter(): ScriptAdapter<
  ReplicaVocabulary<RaftVocabulary, number>,
  Replica<RaftVocabulary, number>
> {
  const logs = new InvariantChecker(raftInvariants());
  const replicas = new InvariantChecker(replicaInvariants<RaftVocabulary>());
  return {
    create: (_id, nodes, settings) =>
      new Replica(new Raft(raftConfig(nodes, settings)), new Journal(), replicaConfig(settings)),
    parseRequest,
    format: replicaFormat(raftFormat, journalText),
    check: (nodes) => replicas.check(nodes) ?? logs.check(nodes.map(([node, { log }]) => [node, log as Raft] as const)),
  };
}
