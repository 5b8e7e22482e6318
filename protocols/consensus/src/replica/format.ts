/**
 * Formats a replica's messages, records and state as text, for transcripts and simulator traces. It wraps the log's own
 * format.
 */

import { bytesText, type Format, plainText, unreachable } from "@quorate/kernel";

import type { DataText } from "../log/format.ts";
import type { LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import { OPEN_SESSION, readBatch } from "./batch.ts";
import {
  isProbe,
  type ReplicaMessage,
  type ReplicaNote,
  type ReplicaOutput,
  type ReplicaRecord,
  type ReplicaResponse,
  type ReplicaVocabulary,
} from "./messages.ts";
import type { Replica } from "./replica.ts";
import type { StateMachine } from "./state-machine.ts";

/**
 * Formats a batch of commands. `a/1#2(x,y)` is the second batch that node a sent after its first start, with the
 * commands x and y.
 */
const batchText: DataText = (data) => {
  const batch = readBatch(data);
  if (batch === undefined) return "no batch";
  const items = batch.items.map(({ session, sequence, command }) => {
    if (session === OPEN_SESSION) return "open";
    return session === "" ? bytesText(command) : `${bytesText(command)}:${session}#${sequence}`;
  });
  return `${batch.client}/${batch.incarnation}#${batch.sequence}(${items.join(",")})`;
};

/**
 * @param logFormat - Creates the format of the log for a given format of its commands.
 * @param machineText - Formats the state of the state machine.
 */
export function replicaFormat<L extends LogVocabulary, P extends OrderedLog<L>, R>(
  logFormat: (data: DataText) => Format<L, P>,
  machineText: (machine: StateMachine<R>) => string,
): Format<ReplicaVocabulary<L, R>, Replica<L, R>> {
  const log = logFormat(batchText);
  return {
    message: (message) => messageText(message, log),
    record: (record) => recordText(record, log),
    request: (request) => (request.type === "execute" ? `execute ${bytesText(request.command)}` : plainText(request)),
    response: (response) => responseText(response, log),
    output: (output) => outputText(output, log),
    note: (note) => (note.type === "log" ? log.note(note.note) : noteText(note)),
    state: ({ machine, applied, log: inner }) =>
      // The cast is safe, because the caller has passed the format for this class of log.
      `${machineText(machine)} applied ${applied}; ${log.state(inner as P)}`,
  };
}

function messageText<L extends LogVocabulary, P extends OrderedLog<L>>(
  m: ReplicaMessage<L>,
  log: Format<L, P>,
): string {
  switch (m.type) {
    case "log":
      return log.message(m.message);
    case "forward":
      return `forward ${batchText(m.batch)}`;
    case "forwarded":
      return `forwarded up to ${m.sequence}, round ${m.round}`;
    case "batchLost":
      return `batchLost in round ${m.round}`;
    case "readIndex":
      return `readIndex incarnation ${m.incarnation} round ${m.round}`;
    case "readAt":
      return `readAt incarnation ${m.incarnation} round ${m.round} index ${m.index}`;
    case "synced":
      return `synced up to ${m.index} in view ${m.view}`;
    case "syncWanted":
      return `syncWanted by ${m.by}`;
    case "busy":
      return "busy";
    case "vouchRequest":
      return `vouchRequest round ${m.round} in view ${m.view}`;
    case "vouch":
      return `vouch round ${m.round} in view ${m.view}, index ${m.index}`;
    case "piece": {
      if (isProbe(m)) return `loss probe in the pieces of ${m.index}`;
      const { meta } = m.end ?? {};
      const what = meta ? `end of ${meta.index}@${meta.term}` : `${m.data.length} bytes`;
      return `piece of ${m.index} at ${m.offset}: ${what}`;
    }
    case "pieceRequest":
      if (m.from === m.to) return `pieceRequest for nothing, ${m.stored} stored`;
      return `pieceRequest from ${m.from} to ${m.to}, ${m.stored} stored`;
    case "transferEnded":
      return `transferEnded at ${m.index}`;
    case "leaderRequest":
      return `leaderRequest ${m.number}: ${m.request.type}`;
    case "leaderResponse":
      return `leaderResponse ${m.number}: ${log.response(m.answer)}`;
    case "sendSnapshot":
      return `sendSnapshot to ${m.to} of ${m.atLeast} or later`;
    case "snapshotStatus":
      return `snapshotStatus ${m.to} ${m.state} ${m.index}`;
    case "valueRequest":
      return `valueRequest for ${m.id} at ${m.offset}`;
    case "valuePart":
      return `valuePart of ${m.id}: ${m.part ? `${m.part.data.length} bytes at ${m.offset}` : "no copy"}`;
    case "readinessCheck":
      return `readinessCheck ${m.round}`;
    case "readinessReply":
      return `readinessReply ${m.round}: ${m.isReady ? "ready" : "not ready"}`;
    case "turn":
      return `turn: ${m.stage} with ticket ${m.ticket}`;
    case "report":
      return `report of version ${m.supported}, digest at ${m.digests[0]?.index ?? "none"}`;
    default:
      return unreachable(m);
  }
}

function recordText<L extends LogVocabulary, P extends OrderedLog<L>>(r: ReplicaRecord<L>, log: Format<L, P>): string {
  switch (r.type) {
    case "log":
      return log.record(r.record);
    case "boot":
      return `boot ${r.incarnation}`;
    case "piece":
      return `piece of ${r.data.length} bytes${r.first ? ", the first" : ""}`;
    case "lostPiece":
      return "a lost piece";
    case "committed":
      return `committed up to ${r.index}`;
    case "discarded":
      return "discarded";
    default:
      return unreachable(r);
  }
}

function responseText<L extends LogVocabulary, P extends OrderedLog<L>, R>(
  r: ReplicaResponse<R>,
  log: Format<L, P>,
): string {
  switch (r.type) {
    case "executed":
      return `executed: ${plainText(r.result)}`;
    case "opened":
      return `opened session ${r.session}`;
    case "sessionLost":
      return "session lost";
    case "readable":
      return `readable at ${r.index}`;
    case "valueLost":
      return `not proposed: ${r.reason}`;
    case "readiness":
      return r.hasMajority ? "majority ready" : `no majority ready: not ${[...r.absent, ...r.unready].join(", ")}`;
    case "noted":
      return "noted";
    case "checkpointed":
      return `checkpointed at ${r.index}`;
    case "checkpointRefused":
      return `no checkpoint: ${r.waiting} wait for one`;
    default:
      return log.response(r);
  }
}

function outputText<L extends LogVocabulary, P extends OrderedLog<L>>(o: ReplicaOutput, log: Format<L, P>): string {
  if (o.type === "fault") return o.reason === "" ? "no fault" : `fault: ${o.reason}`;
  return o.type === "role" || o.type === "configuration" ? log.output(o) : `${o.type} ${o.index}`;
}

function noteText(n: ReplicaNote): string {
  switch (n.type) {
    case "checkpoint":
      return `checkpoint at ${n.index}`;
    case "snapshotSending":
      return `sending a snapshot of ${n.index} to ${n.to}`;
    case "snapshotSent":
      return `sent a snapshot to ${n.to}, which is at ${n.index}`;
    case "snapshotFailed":
      return `no snapshot for ${n.to}: ${n.reason}`;
    case "snapshotArriving":
      return `${n.bytes} bytes of a snapshot from ${n.from}`;
    case "restored":
      return `restored at ${n.index}`;
    case "snapshotRejected":
      return `snapshot from ${n.from} rejected: ${n.reason}`;
    case "valueDamaged":
      return `${n.value} is damaged`;
    case "valueRepaired":
      return `${n.value} repaired from ${n.from}`;
    case "valueUnavailable":
      return `no copy of ${n.value}`;
    case "batchRejected":
      return `batch from ${n.from} rejected`;
    case "discarded":
      return `discarded: ${n.reason}`;
    default:
      return unreachable(n);
  }
}
