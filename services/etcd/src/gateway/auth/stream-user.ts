/**
 * Remembers the user of a stream, because a stream may outlive the token with which it was opened. The stream loses its
 * access when the user is deleted or gets another password.
 */

import type { ServerCall } from "@quorate/grpc";

import { type User } from "../../state/auth/auth-table.ts";
import { type Failure, FAILURES } from "../../state/errors.ts";
import { type EtcdStore } from "../../state/store.ts";
import { type AccessCheck, type Callers } from "./callers.ts";

export class StreamUser {
  private readonly call: ServerCall;
  private readonly callers: Callers;
  private readonly store: EtcdStore;
  /** The stream's user. It is undefined until a check has identified a valid user. */
  private user: User | undefined;

  constructor(call: ServerCall, callers: Callers, store: EtcdStore) {
    this.call = call;
    this.callers = callers;
    this.store = store;
  }

  /** Returns the reason why the stream's user does not have a permission now, or undefined if the user has it. */
  denialOf(need: AccessCheck): Failure | undefined {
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
