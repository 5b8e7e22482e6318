/** The paths of etcd's JSON gateway, and the names of its messages in JSON. */

import type { DescribedMethod, JsonNames, MessageCodec } from "@quorate/grpc";

import {
  alarmRequest,
  alarmResponse,
  authenticateRequest,
  authenticateResponse,
  authNameRequest,
  authRoleGetResponse,
  authRoleGrantPermissionRequest,
  authRoleListResponse,
  authRoleRequest,
  authRoleRevokePermissionRequest,
  authStatusResponse,
  authUserAddRequest,
  authUserChangePasswordRequest,
  authUserGetResponse,
  authUserGrantRoleRequest,
  authUserListResponse,
  authUserRevokeRoleRequest,
  campaignRequest,
  campaignResponse,
  compactionRequestMessage,
  compactionResponseMessage,
  defragmentResponse,
  deleteRangeRequestMessage,
  deleteRangeResponseMessage,
  downgradeRequest,
  downgradeResponse,
  emptyMessage,
  hashKvRequest,
  hashKvResponse,
  hashResponse,
  headerResponse,
  leaderRequest,
  leaderResponse,
  leaseGrantRequest,
  leaseGrantResponse,
  leaseKeepAliveRequest,
  leaseKeepAliveResponse,
  leaseLeasesResponse,
  leaseRevokeRequest,
  leaseRevokeResponse,
  leaseTimeToLiveRequest,
  leaseTimeToLiveResponse,
  lockRequest,
  lockResponse,
  memberAddRequest,
  memberAddResponse,
  memberListRequest,
  memberListResponse,
  memberPromoteRequest,
  memberRemoveRequest,
  memberUpdateRequest,
  moveLeaderRequest,
  moveLeaderResponse,
  proclaimRequest,
  proclaimResponse,
  putRequestMessage,
  putResponseMessage,
  rangeRequestMessage,
  rangeResponseMessage,
  rangeStreamResponse,
  resignRequest,
  resignResponse,
  snapshotResponse,
  statusResponse,
  txnRequestMessage,
  txnResponseMessage,
  unlockRequest,
  unlockResponse,
  watchRequest,
  watchResponse,
} from "../../wire/index.ts";

import { STREAMS } from "../method-types.ts";

export interface JsonMethod {
  /** The gRPC path. */
  readonly path: string;
  readonly request: MessageCodec<object>;
  readonly response: MessageCodec<object>;
}

function method<Q extends object, R extends object>(
  path: string,
  request: MessageCodec<Q>,
  response: MessageCodec<R>,
  protoPackage: string = "etcdserverpb",
): JsonMethod {
  // Dropping the message types is safe, because the gateway passes each codec only messages that this codec has
  // created.
  return {
    path: `/${protoPackage}.${path}`,
    request: request as unknown as MessageCodec<object>,
    response: response as unknown as MessageCodec<object>,
  };
}

const revoke = method("Lease/LeaseRevoke", leaseRevokeRequest, leaseRevokeResponse);
const timeToLive = method("Lease/LeaseTimeToLive", leaseTimeToLiveRequest, leaseTimeToLiveResponse);
const leases = method("Lease/LeaseLeases", emptyMessage, leaseLeasesResponse);

const AUTH = [
  ["auth/authenticate", method("Auth/Authenticate", authenticateRequest, authenticateResponse)],
  ["auth/status", method("Auth/AuthStatus", emptyMessage, authStatusResponse)],
  ["auth/enable", method("Auth/AuthEnable", emptyMessage, headerResponse)],
  ["auth/disable", method("Auth/AuthDisable", emptyMessage, headerResponse)],
  ["auth/user/add", method("Auth/UserAdd", authUserAddRequest, headerResponse)],
  ["auth/user/get", method("Auth/UserGet", authNameRequest, authUserGetResponse)],
  ["auth/user/list", method("Auth/UserList", emptyMessage, authUserListResponse)],
  ["auth/user/delete", method("Auth/UserDelete", authNameRequest, headerResponse)],
  ["auth/user/changepw", method("Auth/UserChangePassword", authUserChangePasswordRequest, headerResponse)],
  ["auth/user/grant", method("Auth/UserGrantRole", authUserGrantRoleRequest, headerResponse)],
  ["auth/user/revoke", method("Auth/UserRevokeRole", authUserRevokeRoleRequest, headerResponse)],
  ["auth/role/add", method("Auth/RoleAdd", authNameRequest, headerResponse)],
  ["auth/role/get", method("Auth/RoleGet", authRoleRequest, authRoleGetResponse)],
  ["auth/role/list", method("Auth/RoleList", emptyMessage, authRoleListResponse)],
  ["auth/role/delete", method("Auth/RoleDelete", authRoleRequest, headerResponse)],
  ["auth/role/grant", method("Auth/RoleGrantPermission", authRoleGrantPermissionRequest, headerResponse)],
  ["auth/role/revoke", method("Auth/RoleRevokePermission", authRoleRevokePermissionRequest, headerResponse)],
] as const;

const lock = "v3lockpb";
const election = "v3electionpb";
const LOCKS = [
  ["lock/lock", method("Lock/Lock", lockRequest, lockResponse, lock)],
  ["lock/unlock", method("Lock/Unlock", unlockRequest, unlockResponse, lock)],
  ["election/campaign", method("Election/Campaign", campaignRequest, campaignResponse, election)],
  ["election/proclaim", method("Election/Proclaim", proclaimRequest, proclaimResponse, election)],
  ["election/leader", method("Election/Leader", leaderRequest, leaderResponse, election)],
  ["election/observe", method("Election/Observe", leaderRequest, leaderResponse, election)],
  ["election/resign", method("Election/Resign", resignRequest, resignResponse, election)],
] as const;

/** The methods by their paths below `/v3/`. */
export const JSON_METHODS: ReadonlyMap<string, JsonMethod> = new Map([
  ["kv/range", method("KV/Range", rangeRequestMessage, rangeResponseMessage)],
  ["kv/rangestream", method("KV/RangeStream", rangeRequestMessage, rangeStreamResponse)],
  ["kv/put", method("KV/Put", putRequestMessage, putResponseMessage)],
  ["kv/deleterange", method("KV/DeleteRange", deleteRangeRequestMessage, deleteRangeResponseMessage)],
  ["kv/txn", method("KV/Txn", txnRequestMessage, txnResponseMessage)],
  ["kv/compaction", method("KV/Compact", compactionRequestMessage, compactionResponseMessage)],
  ["watch", method("Watch/Watch", watchRequest, watchResponse)],
  ["lease/grant", method("Lease/LeaseGrant", leaseGrantRequest, leaseGrantResponse)],
  ["lease/keepalive", method("Lease/LeaseKeepAlive", leaseKeepAliveRequest, leaseKeepAliveResponse)],
  ["lease/revoke", revoke],
  ["kv/lease/revoke", revoke],
  ["lease/timetolive", timeToLive],
  ["kv/lease/timetolive", timeToLive],
  ["lease/leases", leases],
  ["kv/lease/leases", leases],
  ["cluster/member/list", method("Cluster/MemberList", memberListRequest, memberListResponse)],
  ["cluster/member/add", method("Cluster/MemberAdd", memberAddRequest, memberAddResponse)],
  ["cluster/member/remove", method("Cluster/MemberRemove", memberRemoveRequest, memberListResponse)],
  ["cluster/member/update", method("Cluster/MemberUpdate", memberUpdateRequest, memberListResponse)],
  ["cluster/member/promote", method("Cluster/MemberPromote", memberPromoteRequest, memberListResponse)],
  ["maintenance/status", method("Maintenance/Status", emptyMessage, statusResponse)],
  ["maintenance/alarm", method("Maintenance/Alarm", alarmRequest, alarmResponse)],
  ["maintenance/defragment", method("Maintenance/Defragment", emptyMessage, defragmentResponse)],
  ["maintenance/hash", method("Maintenance/Hash", emptyMessage, hashResponse)],
  ["maintenance/snapshot", method("Maintenance/Snapshot", emptyMessage, snapshotResponse)],
  ["maintenance/downgrade", method("Maintenance/Downgrade", downgradeRequest, downgradeResponse)],
  ["maintenance/hashkv", method("Maintenance/HashKV", hashKvRequest, hashKvResponse)],
  ["maintenance/transfer-leadership", method("Maintenance/MoveLeader", moveLeaderRequest, moveLeaderResponse)],
  ...AUTH,
  ...LOCKS,
]);

/** The field names in etcd's .proto files that are not in snake_case, keyed by our names for them. */
const IRREGULAR: Readonly<Record<string, string>> = {
  id: "ID",
  ttl: "TTL",
  grantedTtl: "grantedTTL",
  peerUrls: "peerURLs",
  clientUrls: "clientURLs",
  isLearner: "isLearner",
  targetId: "targetID",
  permType: "permType",
  authRevision: "authRevision",
  hashedPassword: "hashedPassword",
};

const SORT_ORDER = ["NONE", "ASCEND", "DESCEND"];
const TARGET = ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"];
const ALARM = ["NONE", "NOSPACE", "CORRUPT"];

const ENUMS: ReadonlyMap<string, readonly string[]> = new Map([
  ["etcdserverpb.RangeRequest.sortOrder", SORT_ORDER],
  ["etcdserverpb.RangeRequest.sortTarget", ["KEY", ...TARGET]],
  ["etcdserverpb.Compare.result", ["EQUAL", "GREATER", "LESS", "NOT_EQUAL"]],
  ["etcdserverpb.Compare.target", TARGET],
  ["etcdserverpb.WatchCreateRequest.filters", ["NOPUT", "NODELETE"]],
  ["etcdserverpb.AlarmRequest.action", ["GET", "ACTIVATE", "DEACTIVATE"]],
  ["etcdserverpb.AlarmRequest.alarm", ALARM],
  ["etcdserverpb.DowngradeRequest.action", ["VALIDATE", "ENABLE", "CANCEL"]],
  ["etcdserverpb.AlarmMember.alarm", ALARM],
  ["grpc.health.v1.HealthCheckResponse.status", ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"]],
  ["mvccpb.Event.type", ["PUT", "DELETE"]],
  ["authpb.Permission.permType", ["READ", "WRITE", "READWRITE"]],
]);

/** The descriptions of all of etcd's methods, for gRPC server reflection. */
export const ETCD_METHODS: readonly DescribedMethod[] = Array.from(
  new Map(Array.from(JSON_METHODS.values(), (each) => [each.path, each])).values(),
  (each) => {
    const type = STREAMS.get(each.path);
    const clientStreams = type === "bidi_stream";
    return { ...each, clientStreams, serverStreams: type !== undefined };
  },
);

export const ETCD_NAMES: JsonNames = {
  nameOf(message, field) {
    if (message === "etcdserverpb.StatusResponse") return field;
    if (field === "memberId" && message.startsWith("etcdserverpb.Alarm")) return "memberID";
    return IRREGULAR[field] ?? field.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  },
  enumOf: (message, field) => ENUMS.get(`${message}.${field}`),
};
