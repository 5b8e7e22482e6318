/** Encodings of the messages and records of Raft and the replica. */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { type Codec, uint } from "@quorate/kernel";
import { testSamples } from "@quorate/testkit/samples";

import { initialConfiguration } from "./membership/changes.ts";
import type { Message, RaftVocabulary, Record } from "./raft/messages.ts";
import { messageCodec, recordCodec } from "./raft/wire.ts";
import { type Batch, batchCodec } from "./replica/batch.ts";
import { clusterSettingsCodec } from "./replica/cluster-settings.ts";
import type {
  LeaderRequest,
  LeaderResponse,
  Outcome,
  ReplicaMessage,
  ReplicaRecord,
  SnapshotEnd,
  TransferId,
} from "./replica/messages.ts";
import { outcomeCodec } from "./replica/replicated-state.ts";
import { replicaMessageCodec, replicaRecordCodec } from "./replica/wire.ts";
import {
  configuration,
  data,
  entries,
  examine,
  flag,
  meta,
  name,
  names,
  number,
  plain,
  tagged,
  tagsOf,
} from "./wire-values.test.ts";

const message: fc.Arbitrary<Message> = fc.oneof(
  tagged("requestVote", {
    term: number,
    lastIndex: number,
    lastTerm: number,
    pre: flag,
    transfer: flag,
    round: number,
  }),
  tagged("vote", { term: number, pre: flag, granted: flag, round: number }),
  tagged("append", { term: number, prevIndex: number, prevTerm: number, commit: number, entries }),
  tagged("appended", { term: number, index: number }),
  tagged("refused", { term: number, prevIndex: number, hintIndex: number, hintTerm: number }),
  tagged("heartbeat", { term: number, commit: number, round: number }),
  tagged("heartbeatAck", { term: number, round: number, slow: flag }),
  tagged("timeoutNow", { term: number, lastIndex: number }),
  tagged("lost", { term: number, index: number }),
  tagged("fetch", { term: number, round: number, index: number, entryTerm: number }),
  tagged("fetched", { term: number, index: number, entries }),
  tagged("absent", { term: number, round: number, index: number }),
);

const record: fc.Arbitrary<Record> = fc.oneof(
  tagged("state", { term: number, votedFor: fc.option(name, { nil: undefined }) }),
  tagged("base", { index: number, term: number }),
  tagged("entries", { index: number, entries }),
  tagged("snapshot", { meta }),
  tagged("damaged", { index: number, terms: fc.array(number) }),
  tagged("repaired", { index: number, entries }),
);

const checksum = fc.integer({ min: 0, max: 2 ** 32 - 1 });
const transfer = { incarnation: number, stream: number };
const end = fc.option(plain<SnapshotEnd>({ meta, checksum }), { nil: undefined });
const origin = fc.option(plain<TransferId>({ node: name, ...transfer }), { nil: undefined });

const about = { address: fc.option(name, { nil: undefined }), priority: fc.constant(3) };
const leaderRequest: fc.Arbitrary<LeaderRequest> = fc.oneof(
  tagged("transfer", { to: fc.option(name, { nil: undefined }) }),
  tagged("seal", { data }),
  tagged("reconfigure", {
    basedOn: fc.option(number, { nil: undefined }),
    changes: fc.array(
      fc.oneof(
        tagged("add", { node: name, as: fc.constantFrom("learner" as const, "voter" as const), ...about }),
        tagged("remove", { node: name }),
        tagged("promote", { node: name }),
        tagged("demote", { node: name }),
        tagged("replace", { voters: names }),
        tagged("describe", { node: name, ...about }),
      ),
    ),
  }),
);
const answer: fc.Arbitrary<LeaderResponse> = fc.oneof(
  tagged("transferred", { leader: name }),
  tagged("sealed", { index: number, term: number }),
  tagged("reconfigured", { index: number, configuration }),
  tagged("changeRefused", { problem: fc.constant("pending" as const), node: fc.constant(undefined) }),
  tagged("rejected", { reason: fc.constant("stale" as const), leader: name, definite: flag }),
);

const replicaMessage: fc.Arbitrary<ReplicaMessage<RaftVocabulary>> = fc.oneof(
  tagged("log", { message }),
  tagged("forward", { batch: data }),
  tagged("forwarded", { incarnation: number, round: number, sequence: number }),
  tagged("batchLost", { incarnation: number, round: number }),
  tagged("readinessCheck", { incarnation: number, round: number }),
  tagged("readinessReply", { incarnation: number, round: number, isReady: fc.boolean() }),
  tagged("turn", { stage: fc.constantFrom("none" as const, "due" as const, "pausing" as const), ticket: number }),
  tagged("readIndex", { incarnation: number, round: number }),
  tagged("readAt", { incarnation: number, round: number, index: number }),
  tagged("synced", { view: name, index: number }),
  tagged("syncWanted", { by: name }),
  tagged("busy", {}),
  tagged("vouchRequest", { view: name, incarnation: number, round: number }),
  tagged("vouch", { view: name, incarnation: number, round: number, index: number, commit: number }),
  tagged("piece", { ...transfer, index: number, requestSentAt: number, offset: number, data, end }),
  tagged("pieceRequest", { ...transfer, stored: number, from: number, to: number, sentAt: number }),
  tagged("transferEnded", { ...transfer, index: number }),
  tagged("sendSnapshot", { to: name, atLeast: number }),
  tagged("leaderRequest", { incarnation: number, number, request: leaderRequest }),
  tagged("leaderResponse", { incarnation: number, number, answer }),
  tagged("snapshotStatus", {
    to: name,
    state: fc.constantFrom("sending" as const, "done" as const, "failed" as const),
    index: number,
  }),
);

const replicaRecord: fc.Arbitrary<ReplicaRecord<RaftVocabulary>> = fc.oneof(
  tagged("log", { record }),
  tagged("boot", { incarnation: number }),
  tagged("piece", { first: flag, origin, data }),
);

const batch = plain<Batch>({
  client: name,
  incarnation: number,
  sequence: number,
  acknowledged: number,
  timeMs: number,
  items: fc.array(plain({ session: name, sequence: number, command: data })),
});

const outcome: fc.Arbitrary<Outcome<number>> = fc.oneof(
  tagged("executed", { result: number }),
  tagged("opened", { session: name }),
  tagged("sessionLost", {}),
);

examine("messages of Raft", messageCodec, message);
examine("records of Raft", recordCodec, record);
examine("messages of a replica", replicaMessageCodec<RaftVocabulary>(messageCodec), replicaMessage);
examine("records of a replica", replicaRecordCodec<RaftVocabulary>(recordCodec), replicaRecord);
examine("batches", batchCodec, batch);
examine("outcomes", outcomeCodec(uint), outcome);
testSamples("cluster settings", clusterSettingsCodec);

test("tags do not change", () => {
  const t = { term: 0, round: 0, commit: 0, index: 0 };
  assert.deepEqual(
    tagsOf(messageCodec as Codec<never>, [
      { ...t, type: "requestVote", lastIndex: 0, lastTerm: 0, pre: true, transfer: false },
      { ...t, type: "vote", pre: true, granted: true },
      { ...t, type: "append", prevIndex: 0, prevTerm: 0, entries: [] },
      { ...t, type: "appended" },
      { ...t, type: "refused", prevIndex: 0, hintIndex: 0, hintTerm: 0 },
      { ...t, type: "heartbeat" },
      { ...t, type: "heartbeatAck" },
      { ...t, type: "timeoutNow", lastIndex: 0 },
    ]),
    [1, 2, 3, 4, 5, 6, 7, 8],
  );
  const configuration = initialConfiguration({ voters: [] });
  assert.deepEqual(
    tagsOf(recordCodec as Codec<never>, [
      { type: "state", term: 0, votedFor: undefined },
      { type: "base", index: 0, term: 0 },
      { type: "entries", index: 0, entries: [] },
      { type: "snapshot", meta: { ...t, configuration, configurationIndex: 0, sealed: false } },
    ]),
    [1, 2, 3, 4],
  );
});
