/** Registers etcd's gRPC services with the parts of a server that they share. */

import { type Expiry } from "@quorate/service";
import { type ChangeMembers, type Group } from "@quorate/host";

import { type EtcdResult } from "../state/results.ts";
import { type EtcdStore, type LeaseInfo } from "../state/store.ts";
import { AuthService } from "./auth/auth-service.ts";
import { type Callers } from "./auth/callers.ts";
import { type Passwords } from "./auth/passwords.ts";
import { type Tokens } from "./auth/tokens.ts";
import { type Calls } from "./calls.ts";
import { type Capacity } from "./capacity.ts";
import { ClusterService } from "./cluster.ts";
import { type Headers } from "./headers.ts";
import { KvService } from "./kv.ts";
import { type LeaderGate } from "./leader-gate.ts";
import { LeaseService } from "./leases.ts";
import { ElectionService } from "./locks/election-service.ts";
import { LockService } from "./locks/lock-service.ts";
import { Queue } from "./locks/queue.ts";
import { MaintenanceService } from "./maintenance.ts";
import { type MemberList } from "./members.ts";
import { type Denials, Operations } from "./operations.ts";
import { type WatchService } from "./watch.ts";

export interface ServiceParts {
  readonly store: EtcdStore;
  readonly group: Group<EtcdResult>;
  readonly calls: Calls;
  readonly callers: Callers;
  readonly headers: Headers;
  readonly capacity: Capacity;
  readonly leases: Expiry<LeaseInfo>;
  readonly watches: WatchService;
  readonly memberList: MemberList;
  readonly change: ChangeMembers;
  /** Distinguishes clusters with the same members. */
  readonly token: string;
  readonly tokens: Tokens;
  readonly passwords: Passwords;
  readonly denials: Denials;
  /** Maximum length of a response in bytes. */
  readonly responseBytes: number;
  /** Maximum number of operations in a transaction. */
  readonly txnOperations: number;
}

export function registerServices(gate: LeaderGate, parts: ServiceParts): void {
  const { store, group, calls, callers, headers, capacity, watches, memberList } = parts;
  const operations = new Operations(gate, calls, parts.denials.store);
  new KvService(parts).register(gate);
  new LeaseService(store, parts.leases, calls, headers, capacity).register(gate);
  watches.register(gate);
  new ClusterService(parts).register(gate, new Operations(gate, calls, parts.denials.members));
  const maintenance = new MaintenanceService(store, group, memberList, calls, headers, capacity);
  maintenance.register(gate, operations);
  const auth = new AuthService(store, calls, headers, parts.tokens, parts.passwords);
  auth.register(gate, operations);
  const queue = new Queue(store, watches.hub, calls, capacity);
  new LockService(store, queue, calls, headers).register(gate);
  new ElectionService(store, watches.hub, queue, calls, callers, headers).register(gate);
}
