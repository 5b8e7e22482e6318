/**
 * CRDTs in the protocol comparison. In the measured operation, a replica accepts an edit and sends it to the others.
 * Every replica is connected to every other, and `sync` forwards each new change to all its other connections.
 */

import { bytes, type Codec, encode, uint, union } from "@quorate/kernel";

import { type ShopMessage, ShopReplica, type ShopVocabulary } from "../crdt/shop-replica.ts";
import { type Measured, measured } from "./measured.ts";

const HEARTBEAT_MS = 1000;

const messageCodec: Codec<ShopMessage> = union<ShopMessage>({
  version: [1, { channel: uint, number: uint, bytes }],
  changes: [2, { channel: uint, number: uint, bytes }],
  heartbeat: [3, { channel: uint, sent: uint }],
});

export const CRDTS: Measured = measured<ShopVocabulary, ShopReplica>({
  name: "CRDT",
  operation: "increment a counter",
  published: "crashes of all other replicas, and partitions (Shapiro et al. 2011)",
  nodesMax: 100,
  open: (members) => () => new ShopReplica(members, HEARTBEAT_MS),
  request: () => ({ type: "visit" }),
  succeeded: () => true,
  arrives: () => true,
  sizeOf: (message) => encode(messageCodec, message).length,
});
