/** The names of clients for ACLs, proved by a token or by the certificate of the connection. */

import { createHash } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

import type { Caller } from "./call-port.ts";

export class Identities {
  /** Principals by the SHA-256 of their tokens, so that the duration of a look-up reveals nothing about a token. */
  private readonly principals = new Map<string, string>();
  /** Proved names, since reading certificates and hashing tokens takes long. By the connection if its certificate counts. */
  private readonly proved = new WeakMap<Caller | Socket, readonly string[]>();

  /** @param tokens - Lines of a principal and its token, with a space between them. */
  constructor(tokens: string = "") {
    for (const line of tokens.split("\n")) {
      const [principal = "", token] = line.trim().split(/\s+/);
      if (token !== undefined) this.principals.set(hashOf(token), principal);
    }
  }

  /** The proved names of a client. With a token its certificate does not count, which may be that of a proxy. */
  of(caller: Caller): readonly string[] {
    const key = caller.authorization === undefined ? caller.socket : caller;
    let names = this.proved.get(key);
    if (names === undefined) this.proved.set(key, (names = this.namesOf(caller)));
    return names;
  }

  private namesOf({ authorization, socket }: Caller): readonly string[] {
    if (authorization === undefined) return namesIn(socket);
    const [, token] = /^Bearer (\S+)$/i.exec(authorization) ?? [];
    const principal = token === undefined ? undefined : this.principals.get(hashOf(token));
    return principal === undefined ? [] : [principal];
  }
}

/** The DNS names in a trusted certificate. */
function namesIn(socket: Socket): readonly string[] {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return [];
  const names = socket.getPeerX509Certificate()?.subjectAltName ?? "";
  // Names with special characters are quoted, and could contain what looks like another name.
  if (names.includes('"')) return [];
  return names.split(", ").flatMap((each) => /^DNS:([\w.-]+)$/.exec(each)?.[1] ?? []);
}

function hashOf(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}
