/** Calls for operators only. While authentication is enabled, their user must have the role root, too, as in etcd. */

import { type ServerCall, Status, type UnaryHandler } from "@quorate/grpc";
import type { OperatorDenial } from "@quorate/net";

import { needsRoot } from "./auth/callers.ts";
import type { Calls } from "./calls.ts";
import type { LeaderGate } from "./leader-gate.ts";

/** Why a client is no operator. Where a function is absent, etcd's users alone decide. */
export interface Denials {
  /** For users, roles, snapshots, alarms, hashes and the leader of this store. */
  readonly store?: OperatorDenial;
  /** For changes of the members. */
  readonly members?: OperatorDenial;
}

export class Operations {
  private readonly gate: LeaderGate;
  private readonly calls: Calls;
  private readonly denialOf: OperatorDenial;

  constructor(gate: LeaderGate, calls: Calls, denialOf: OperatorDenial = () => undefined) {
    this.gate = gate;
    this.calls = calls;
    this.denialOf = denialOf;
  }

  /** Registers a method that other clients are denied. */
  unary(path: string, handler: UnaryHandler): void {
    this.gate.unary(path, (call, message) => {
      if (!this.refuses(call)) handler(call, message);
    });
  }

  /** Ends a call of another client, and returns whether it did. */
  refuses(call: ServerCall): boolean {
    const denial = this.denialOf(call.socket, (name) => call.metadata(name));
    if (denial === undefined) return this.calls.refuses(call, needsRoot);
    call.finish(Status.permissionDenied, `etcdserver: permission denied: ${denial}`);
    return true;
  }
}
