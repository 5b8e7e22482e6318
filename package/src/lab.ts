/**
 * Write a protocol, simulate it under faults, model-check it on a small cluster, and check client histories for
 * consistency.
 * @module quorate/lab
 */

export type { Codec, Context, Invariant, NodeId, Process, RequestId, Vocabulary, VocabularyOf } from "@quorate/kernel";
export {
  type Answered,
  type Conditions,
  defineProtocol,
  type ProtocolDefinition,
  Simulation,
  type SimulationOptions,
} from "@quorate/lab";
export { check, type CheckOptions, type Verdict as CheckVerdict, type Model } from "@quorate/lab/checker";
export {
  type Call,
  HistoryError,
  judge,
  judgeCalls,
  judgeIsolation,
  judgeSequential,
  judgeSessions,
  type Model as ObjectModel,
  type Operation,
  Recorder,
  type Verdict,
} from "@quorate/lab/judge";
