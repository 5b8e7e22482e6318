/**
 * The methods of etcd's API with the codecs of their messages, and names for the messages that we pass around. All of
 * it follows from the schemas in `services/etcd/proto`. Keys are bytes here, 64-bit integers are numbers, and ids are
 * hexadecimal.
 */

import { codecOf, type Decoded, type MessageCodec, methodsOf, type MethodsOf } from "./codec.ts";
import type { Permission } from "./generated/accounts_pb.ts";
import { Auth } from "./generated/auth_pb.ts";
import { Cluster } from "./generated/cluster_pb.ts";
import { Election, type LeaderKey } from "./generated/election_pb.ts";
import type { ResponseHeader } from "./generated/header_pb.ts";
import * as kv from "./generated/kv_pb.ts";
import { Lease } from "./generated/lease_pb.ts";
import { Lock } from "./generated/lock_pb.ts";
import { type AlarmMember as Alarm, Maintenance } from "./generated/maintenance_pb.ts";
import { type Event, type KeyValue, KeyValueSchema } from "./generated/mvcc_pb.ts";
import * as watch from "./generated/watch_pb.ts";

export type { EtcdMethod } from "./codec.ts";

/** All methods, by their names in lowerCamelCase. No two services have a method of the same name. */
export const METHODS: MethodsOf<typeof kv.KV> &
  MethodsOf<typeof watch.Watch> &
  MethodsOf<typeof Lease> &
  MethodsOf<typeof Cluster> &
  MethodsOf<typeof Maintenance> &
  MethodsOf<typeof Auth> &
  MethodsOf<typeof Lock> &
  MethodsOf<typeof Election> = {
  ...methodsOf(kv.KV),
  ...methodsOf(watch.Watch),
  ...methodsOf(Lease),
  ...methodsOf(Cluster),
  ...methodsOf(Maintenance),
  ...methodsOf(Auth),
  ...methodsOf(Lock),
  ...methodsOf(Election),
};

export type HeaderMessage = Decoded<ResponseHeader>;
export type KeyValueMessage = Decoded<KeyValue>;
/** One change to a watched key. `type` is 0 for a put and 1 for a deletion. */
export type EventMessage = Decoded<Event>;
export type RangeRequestMessage = Decoded<kv.RangeRequest>;
export type RangeResponseMessage = Decoded<kv.RangeResponse>;
export type PutRequestMessage = Decoded<kv.PutRequest>;
export type CompareMessage = Decoded<kv.Compare>;
export type RequestOpMessage = Decoded<kv.RequestOp>;
export type ResponseOpMessage = Decoded<kv.ResponseOp>;
export type TxnRequestMessage = Decoded<kv.TxnRequest>;
export type WatchCreateRequest = Decoded<watch.WatchCreateRequest>;
export type WatchRequest = Decoded<watch.WatchRequest>;
export type WatchResponse = Decoded<watch.WatchResponse>;
export type AlarmMember = Decoded<Alarm>;
export type LeaderKeyMessage = Decoded<LeaderKey>;
export type PermissionMessage = Decoded<Permission>;

// The codecs of the messages that we also create or store outside a request or a response.
export const keyValueMessage: MessageCodec<KeyValueMessage> = codecOf(KeyValueSchema);
export const compareMessage: MessageCodec<CompareMessage> = codecOf(kv.CompareSchema);
export const watchCreateRequest: MessageCodec<WatchCreateRequest> = codecOf(watch.WatchCreateRequestSchema);
