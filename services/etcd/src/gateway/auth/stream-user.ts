/**
 * The user of a stream, which may stay open longer than the token that it was opened with is valid. The stream loses its
 * user when that is deleted or gets another password.
 */

import type { ServerCall } from "@quorate/grpc";

import { type User } from "../../state/auth/auth-table.ts";
import { type Failure, FAILURES } from "../../state/errors.ts";
import { type EtcdStore } from "../../state/store.ts";
import { type Callers, type Need } from "./callers.ts";

export class StreamUser {
  private readonly call: ServerCall;
  private readonly callers: Callers;
  private readonly store: EtcdStore;
  /** Undefined until the first check that has found one. */
  private user: User | undefined;

  constructor(call: ServerCall, callers: Callers, store: EtcdStore) {
    this.call = call;
    this.callers = callers;
    this.store = store;
  }

  /** Why something is not allowed on the stream now. */
  denialOf(need: Need): Failure | undefined {
    const { accounts } = this.store;
    if (!accounts.enabled) return undefined;
    if (this.user === undefined) {
      const caller = this.callers.of(this.call);
      if ("type" in caller) return caller;
      const access = this.store.accessOf(caller);
      if (access.known() === undefined) this.user = accounts.user(caller.user);
      return need(access);
    }
    const { name, since } = this.user;
    if (accounts.user(name)?.since !== since) return FAILURES.invalidToken;
    return need(this.store.accessOf({ user: name, authRevision: accounts.revision }));
  }
}
