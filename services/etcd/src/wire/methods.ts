/** The methods of etcd's API that our own clients call. */

import type { GrpcMethod } from "@quorate/grpc/client";

import {
  type AuthenticateRequest,
  authenticateRequest,
  type AuthenticateResponse,
  authenticateResponse,
} from "./auth-messages.ts";
import {
  type MemberListRequest,
  memberListRequest,
  type MemberListResponse,
  memberListResponse,
} from "./cluster-messages.ts";
import {
  type CompactionRequestMessage,
  compactionRequestMessage,
  type CompactionResponseMessage,
  compactionResponseMessage,
  type DeleteRangeRequestMessage,
  deleteRangeRequestMessage,
  type DeleteRangeResponseMessage,
  deleteRangeResponseMessage,
  type PutRequestMessage,
  putRequestMessage,
  type PutResponseMessage,
  putResponseMessage,
  type RangeRequestMessage,
  rangeRequestMessage,
  type RangeResponseMessage,
  rangeResponseMessage,
  type TxnRequestMessage,
  txnRequestMessage,
  type TxnResponseMessage,
  txnResponseMessage,
} from "./kv-messages.ts";
import {
  type LeaseGrantRequest,
  leaseGrantRequest,
  type LeaseGrantResponse,
  leaseGrantResponse,
  type LeaseKeepAliveRequest,
  leaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  leaseKeepAliveResponse,
  type LeaseRevokeRequest,
  leaseRevokeRequest,
  type LeaseRevokeResponse,
  leaseRevokeResponse,
  type LeaseTimeToLiveRequest,
  leaseTimeToLiveRequest,
  type LeaseTimeToLiveResponse,
  leaseTimeToLiveResponse,
} from "./lease-messages.ts";
import { type WatchRequest, watchRequest, type WatchResponse, watchResponse } from "./watch-messages.ts";

export interface EtcdMethod<Request, Response> extends GrpcMethod<Request, Response> {
  /** Whether the call changes nothing, so that it can be repeated. */
  readonly isRead: boolean;
}

/** Methods by name. */
export interface EtcdMethods {
  readonly range: EtcdMethod<RangeRequestMessage, RangeResponseMessage>;
  readonly put: EtcdMethod<PutRequestMessage, PutResponseMessage>;
  readonly deleteRange: EtcdMethod<DeleteRangeRequestMessage, DeleteRangeResponseMessage>;
  readonly txn: EtcdMethod<TxnRequestMessage, TxnResponseMessage>;
  readonly compact: EtcdMethod<CompactionRequestMessage, CompactionResponseMessage>;
  readonly watch: EtcdMethod<WatchRequest, WatchResponse>;
  readonly leaseGrant: EtcdMethod<LeaseGrantRequest, LeaseGrantResponse>;
  readonly leaseRevoke: EtcdMethod<LeaseRevokeRequest, LeaseRevokeResponse>;
  readonly leaseKeepAlive: EtcdMethod<LeaseKeepAliveRequest, LeaseKeepAliveResponse>;
  readonly leaseTimeToLive: EtcdMethod<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>;
  readonly memberList: EtcdMethod<MemberListRequest, MemberListResponse>;
  readonly authenticate: EtcdMethod<AuthenticateRequest, AuthenticateResponse>;
}

export const METHODS: EtcdMethods = {
  range: { path: "/etcdserverpb.KV/Range", request: rangeRequestMessage, response: rangeResponseMessage, isRead: true },
  put: { path: "/etcdserverpb.KV/Put", request: putRequestMessage, response: putResponseMessage, isRead: false },
  deleteRange: {
    path: "/etcdserverpb.KV/DeleteRange",
    request: deleteRangeRequestMessage,
    response: deleteRangeResponseMessage,
    isRead: false,
  },
  txn: { path: "/etcdserverpb.KV/Txn", request: txnRequestMessage, response: txnResponseMessage, isRead: false },
  compact: {
    path: "/etcdserverpb.KV/Compact",
    request: compactionRequestMessage,
    response: compactionResponseMessage,
    isRead: false,
  },
  watch: { path: "/etcdserverpb.Watch/Watch", request: watchRequest, response: watchResponse, isRead: true },
  leaseGrant: {
    path: "/etcdserverpb.Lease/LeaseGrant",
    request: leaseGrantRequest,
    response: leaseGrantResponse,
    isRead: false,
  },
  leaseRevoke: {
    path: "/etcdserverpb.Lease/LeaseRevoke",
    request: leaseRevokeRequest,
    response: leaseRevokeResponse,
    isRead: false,
  },
  leaseKeepAlive: {
    path: "/etcdserverpb.Lease/LeaseKeepAlive",
    request: leaseKeepAliveRequest,
    response: leaseKeepAliveResponse,
    isRead: false,
  },
  leaseTimeToLive: {
    path: "/etcdserverpb.Lease/LeaseTimeToLive",
    request: leaseTimeToLiveRequest,
    response: leaseTimeToLiveResponse,
    isRead: true,
  },
  memberList: {
    path: "/etcdserverpb.Cluster/MemberList",
    request: memberListRequest,
    response: memberListResponse,
    isRead: true,
  },
  authenticate: {
    path: "/etcdserverpb.Auth/Authenticate",
    request: authenticateRequest,
    response: authenticateResponse,
    isRead: true,
  },
};
