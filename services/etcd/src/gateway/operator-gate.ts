/**
 * Guards the calls that only operators may make. While authentication is enabled, the caller must also have the root
 * role, as in etcd.
 */

import { type ServerCall, Status, type UnaryHandler } from "@quorate/grpc";
import type { OperatorDenial } from "@quorate/net";

import { needsRoot } from "./auth/callers.ts";
import type { Calls } from "./calls.ts";
import type { LeaderGate } from "./leader-gate.ts";

/**
 * The checks for calls that only operators may make. Each returns the reason why a client is not an operator. If a
 * check is absent, only etcd's own authentication applies to those calls.
 */
export interface Denials {
  /** The check for calls about this store's users, roles, snapshots, alarms, hashes and leader. */
  readonly store?: OperatorDenial;
  /** The check for membership changes. */
  readonly members?: OperatorDenial;
}

export class OperatorGate {
  private readonly gate: LeaderGate;
  private readonly calls: Calls;
  private readonly denialOf: OperatorDenial;

  constructor(gate: LeaderGate, calls: Calls, denialOf: OperatorDenial = () => undefined) {
    this.gate = gate;
    this.calls = calls;
    this.denialOf = denialOf;
  }

  /** Registers a method that only operators may call. */
  unary(path: string, handler: UnaryHandler): void {
    this.gate.unary(path, (call, message) => {
      if (!this.refuses(call)) handler(call, message);
    });
  }

  /** Ends the call unless its client is an operator, and returns whether it ended the call. */
  refuses(call: ServerCall): boolean {
    const denial = this.denialOf(call.socket, (name) => call.metadata(name));
    if (denial === undefined) return this.calls.refuses(call, needsRoot);
    call.finish(Status.permissionDenied, `etcdserver: permission denied: ${denial}`);
    return true;
  }
}
