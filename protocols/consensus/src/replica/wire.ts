/**
 * The encoding of a replica's messages and records, around those of its log. Tags are permanent: append, never
 * renumber.
 */

import { bool, bytes, demand, type Codec, list, oneOf, option, struct, text, uint, union } from "@quorate/kernel";

import { configurationCodec, ORDINALS, type SnapshotMeta, snapshotMetaCodec } from "../log/entry.ts";
import type { MembershipChange } from "../membership/changes.ts";
import type { LogVocabulary } from "../log/ordered-log.ts";
import type { Digest } from "./digests.ts";
import type {
  LeaderRequest,
  LeaderResponse,
  ReplicaMessage,
  ReplicaRecord,
  Report,
  SnapshotEnd,
  TransferId,
} from "./messages.ts";

const changeCodec: Codec<MembershipChange> = union<MembershipChange>({
  add: [1, { node: text, as: oneOf(["learner", "voter"]), address: option(text), priority: option(uint) }],
  promote: [2, { node: text }],
  demote: [3, { node: text }],
  remove: [4, { node: text }],
  replace: [5, { voters: list(text) }],
  describe: [6, { node: text, address: option(text), priority: option(uint) }],
});

const leaderRequestCodec: Codec<LeaderRequest> = union<LeaderRequest>({
  transfer: [1, { to: option(text) }],
  reconfigure: [2, { changes: list(changeCodec), basedOn: option(uint) }],
  seal: [3, { data: bytes }],
});

const leaderResponseCodec: Codec<LeaderResponse> = union<LeaderResponse>({
  transferred: [1, { leader: text }],
  reconfigured: [2, { index: uint, configuration: configurationCodec }],
  sealed: [3, { index: uint, term: uint }],
  changeRefused: [
    4,
    {
      problem: oneOf([
        "unknownMember",
        "alreadyMember",
        "usedName",
        "wrongRole",
        "noVoters",
        "lagging",
        "outdated",
        "pending",
        "notReady",
        "unknownEngine",
        "sameEngine",
      ]),
      node: option(text),
    },
  ],
  rejected: [
    5,
    {
      reason: oneOf([
        "notLeader",
        "lostLeadership",
        "overloaded",
        "transferring",
        "tooLarge",
        "timeout",
        "stale",
        "sealed",
        "stopped",
        "unsupported",
      ]),
      leader: option(text),
      definite: bool,
    },
  ],
});

/**
 * Encodes a received snapshot's metadata. Decoding rejects a huge index or term, because the receiver counts on from
 * them and would soon leave the range of safe integers.
 */
const receivedMetaCodec: Codec<SnapshotMeta> = {
  write: (writer, meta) => snapshotMetaCodec.write(writer, meta),
  read(reader) {
    const meta = snapshotMetaCodec.read(reader);
    demand(Math.max(meta.index, meta.term) < ORDINALS, "the index or term of the snapshot is too high");
    return meta;
  },
};

const endCodec: Codec<SnapshotEnd | undefined> = option(
  struct<SnapshotEnd>({ meta: receivedMetaCodec, checksum: uint }),
);

const originCodec: Codec<TransferId | undefined> = option(
  struct<TransferId>({ node: text, incarnation: uint, stream: uint }),
);

/**
 * Stands for a report's `countsQuorums`. A member of 75ef17e06 would reject a new field, but ignores a digest at an
 * index that no log reaches.
 */
const COUNTS_QUORUMS: Digest = Object.freeze({ index: Number.MAX_SAFE_INTEGER, value: 0 });

type OnWire<L extends LogVocabulary> = Exclude<ReplicaMessage<L>, Report> | Omit<Report, "countsQuorums">;

/**
 * Creates the codec for a replica's messages. Do not reuse tags 5 to 7, which belonged to an earlier form of snapshot
 * transfer.
 */
export function replicaMessageCodec<L extends LogVocabulary>(message: Codec<L["Message"]>): Codec<ReplicaMessage<L>> {
  const transfer = { incarnation: uint, stream: uint };
  const request = { view: text, incarnation: uint, round: uint };
  const codec = union<OnWire<L>>({
    log: [1, { message }],
    forward: [2, { batch: bytes }],
    readIndex: [3, { incarnation: uint, round: uint }],
    readAt: [4, { incarnation: uint, round: uint, index: uint }],
    sendSnapshot: [8, { to: text, atLeast: uint }],
    snapshotStatus: [9, { to: text, state: oneOf(["sending", "done", "failed"]), index: uint }],
    leaderRequest: [10, { incarnation: uint, number: uint, request: leaderRequestCodec }],
    leaderResponse: [11, { incarnation: uint, number: uint, answer: leaderResponseCodec }],
    piece: [12, { ...transfer, index: uint, requestSentAt: uint, offset: uint, data: bytes, end: endCodec }],
    pieceRequest: [13, { ...transfer, stored: uint, from: uint, to: uint, sentAt: uint }],
    transferEnded: [14, { ...transfer, index: uint }],
    forwarded: [20, { incarnation: uint, round: uint, sequence: uint }],
    batchLost: [21, { incarnation: uint, round: uint }],
    readinessCheck: [22, { incarnation: uint, round: uint }],
    readinessReply: [23, { incarnation: uint, round: uint, isReady: bool }],
    turn: [24, { stage: oneOf(["none", "due", "pausing"]), ticket: uint }],
    synced: [25, { view: text, index: uint }],
    syncWanted: [26, { by: text }],
    vouchRequest: [27, request],
    vouch: [28, { ...request, index: uint, commit: uint }],
    busy: [29, {}],
    valueRequest: [30, { id: text, ref: uint, offset: uint }],
    valuePart: [
      31,
      {
        id: text,
        ref: uint,
        offset: uint,
        applied: uint,
        part: option(struct({ length: uint, checksum: uint, data: bytes })),
      },
    ],
    report: [
      15,
      {
        supported: uint,
        version: uint,
        quotaBytes: uint,
        memoryQuotaBytes: uint,
        isUsable: bool,
        isStalled: bool,
        digests: list(struct({ index: uint, value: uint })),
      },
    ],
  });
  return {
    write(writer, value) {
      const isMarked = value.type === "report" && value.countsQuorums === true;
      codec.write(writer, isMarked ? { ...value, digests: [...value.digests, COUNTS_QUORUMS] } : value);
    },
    read(reader) {
      const value = codec.read(reader);
      if (value.type !== "report") return value;
      const digests = value.digests.filter(({ index }) => index !== COUNTS_QUORUMS.index);
      return digests.length < value.digests.length ? { ...value, digests, countsQuorums: true } : value;
    },
  };
}

export function replicaRecordCodec<L extends LogVocabulary>(record: Codec<L["Record"]>): Codec<ReplicaRecord<L>> {
  return union<ReplicaRecord<L>>({
    log: [1, { record }],
    boot: [2, { incarnation: uint }],
    piece: [3, { first: bool, origin: originCodec, data: bytes }],
    discarded: [4, { reason: text }],
    committed: [9, { index: uint }],
    lostPiece: [10, {}],
  });
}

/**
 * Extends a log's `placeholderOf` to a replica's records. That function says what recovery uses instead of a damaged
 * record. Among the replica's own records, the persisted commit index and the pieces of snapshots can be replaced.
 */
export function replicaPlaceholder<L extends LogVocabulary>(
  placeholderOf: (record: L["Record"]) => L["Record"] | undefined,
): (record: ReplicaRecord<L>) => ReplicaRecord<L> | undefined {
  return (record) => {
    if (record.type === "committed" || record.type === "lostPiece") return record;
    if (record.type === "piece") return { type: "lostPiece" };
    const instead = record.type === "log" ? placeholderOf(record.record) : undefined;
    return instead === undefined ? undefined : { type: "log", record: instead };
  };
}
