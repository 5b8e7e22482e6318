/** Registers the services for operators: Cluster, Maintenance and Auth. */

import { type ChangeMembers, type Group } from "@quorate/host";

import { type EtcdResult } from "../state/results.ts";
import { type EtcdStore } from "../state/store.ts";
import { AuthService } from "./auth/auth-service.ts";
import { type Passwords } from "./auth/passwords.ts";
import { type Tokens } from "./auth/tokens.ts";
import { ClusterService } from "./cluster.ts";
import type { GatewayCore } from "./core.ts";
import { MaintenanceService } from "./maintenance.ts";
import { type MemberList } from "./members.ts";
import { type Denials, OperatorGate } from "./operator-gate.ts";

export interface ServiceParts {
  readonly store: EtcdStore;
  readonly group: Group<EtcdResult>;
  readonly memberList: MemberList;
  readonly change: ChangeMembers;
  readonly maxLearners: number | undefined;
  /** The cluster token, which distinguishes clusters that have the same members. */
  readonly token: string;
  readonly tokens: Tokens;
  readonly passwords: Passwords;
  readonly denials: Denials;
}

export function registerAdministration(core: GatewayCore, parts: ServiceParts): void {
  const { gate, calls, headers, capacity } = core;
  const { store, group, memberList } = parts;
  const operators = new OperatorGate(gate, calls, parts.denials.store);
  const cluster = new ClusterService({ ...parts, calls, headers });
  cluster.register(gate, new OperatorGate(gate, calls, parts.denials.members));
  const maintenance = new MaintenanceService(store, group, memberList, calls, headers, capacity);
  maintenance.register(gate, operators);
  const auth = new AuthService(store, calls, headers, parts.tokens, parts.passwords);
  auth.register(gate, operators);
}
