/**
 * Identifies the user behind a call, by its token or by the common name in the client's certificate. While
 * authentication is disabled, calls have no user, and nothing is checked.
 */

import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

import type { ServerCall } from "@quorate/grpc";

import { type Access, ANONYMOUS, type Caller } from "../../state/auth/access.ts";
import { type Failure, FAILURES } from "../../state/errors.ts";
import { type EtcdStore } from "../../state/store.ts";
import { type Tokens } from "./tokens.ts";

/**
 * Checks a permission that a call needs. It returns the reason for rejecting the call, or undefined if the call is
 * allowed.
 */
export type AccessCheck = (access: Access) => Failure | undefined;

export const needsRoot: AccessCheck = (access) => access.root();

type Client = Pick<ServerCall, "metadata" | "socket">;

export class Callers {
  private readonly store: EtcdStore;
  private readonly tokens: Pick<Tokens, "callerOf">;
  private readonly certificatesNameUsers: boolean;
  /**
   * The common name in each connection's client certificate. It is cached because a closed connection no longer
   * provides its certificate. After a client has disconnected, we still act as its user to remove it from the queues of
   * locks.
   */
  private readonly names = new WeakMap<Socket, string>();

  constructor(store: EtcdStore, tokens: Pick<Tokens, "callerOf">, certificatesNameUsers: boolean = true) {
    this.store = store;
    this.tokens = tokens;
    this.certificatesNameUsers = certificatesNameUsers;
  }

  /**
   * Returns the user of a call, according to the users that this member knows now.
   * @param isRenewal - Whether the call renews a lease. An expired token is enough for that, since clients do not log
   *   in again for renewals.
   */
  of(call: Client, isRenewal: boolean = false): Caller | Failure {
    const { enabled, revision } = this.store.accounts;
    if (!enabled) return ANONYMOUS;
    const token = call.metadata("token") ?? call.metadata("authorization");
    if (token !== undefined) {
      const caller = this.tokens.callerOf(token.replace(/^Bearer /, ""), isRenewal);
      return caller ?? FAILURES.invalidToken;
    }
    if (!this.certificatesNameUsers) return ANONYMOUS;
    const user = this.names.get(call.socket) ?? commonNameOf(call.socket);
    if (user !== undefined) this.names.set(call.socket, user);
    return user === undefined ? ANONYMOUS : { user, authRevision: revision };
  }

  /**
   * Returns the reason for rejecting a call, or undefined if it is allowed. The check uses the users and roles that
   * this member has applied so far.
   */
  denialOf(call: Client, need: AccessCheck): Failure | undefined {
    if (!this.store.accounts.enabled) return undefined;
    const caller = this.of(call);
    return "type" in caller ? caller : need(this.store.accessOf(caller));
  }
}

/**
 * Returns the common name in the client's certificate, provided that the TLS handshake has verified the certificate.
 */
function commonNameOf(socket: Socket): string | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  // The certificate is null once the connection is closed. `CN` is an array if the subject has several common names.
  const certificate = socket.getPeerCertificate() as { readonly subject?: { readonly CN?: unknown } } | null;
  const name = certificate?.subject?.CN;
  return typeof name === "string" && name !== "" ? name : undefined;
}
