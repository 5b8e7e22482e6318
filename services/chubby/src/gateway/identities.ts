/** Authenticates clients for ACLs. A client proves its name by a token or by its connection's TLS certificate. */

import { createHash } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

import { OPERATOR } from "@quorate/chubby-protocol";

import type { Caller } from "./call-port.ts";

const TOKEN = /^[!-~]{16,}$/;

/** The reason that a client is given if {@link Identities.admits} refuses it. */
export const NAMELESS =
  "this cell admits only clients with a valid token or certificate: pass the `token` option, or set QUORATE_TOKEN for a command. To admit others, start the nodes with --chubby-anonymous allow";

export class Identities {
  /**
   * Maps the SHA-256 of each token to the name that it authenticates. Tokens are hashed so that the duration of a
   * look-up reveals nothing about them.
   */
  private readonly principals = new Map<string, string>();
  /**
   * Caches each client's authenticated names, because reading certificates and hashing tokens is slow. Names from a
   * certificate are cached per socket, and names from a token per `Caller`.
   */
  private readonly cache = new WeakMap<Caller | Socket, readonly string[]>();

  private readonly admitsAnonymous: boolean;

  /**
   * Loads the known tokens.
   * @param tokens - One principal and its token per line, separated by a space. A line that begins with `#` is skipped.
   * @param admitsAnonymous - Whether a client that proves no name may use the cell, as far as the ACLs allow.
   * @throws Error that names the first line that cannot be used. It does not quote the line, which may hold a secret.
   */
  constructor(tokens: string = "", admitsAnonymous: boolean = true) {
    this.admitsAnonymous = admitsAnonymous;
    for (const [index, line] of tokens.split("\n").entries()) {
      const [principal = "", token, ...more] = line.trim().split(/\s+/);
      if (principal === "" || principal.startsWith("#")) continue;
      const wrong = (reason: string): Error => new Error(`line ${index + 1} ${reason}`);
      if (token === undefined || more.length > 0 || /[:=,;]$/.test(principal)) {
        throw wrong("must have a name and its token, with only a space between them");
      }
      if (!TOKEN.test(token)) {
        throw wrong("needs a token of at least 16 ASCII characters; `openssl rand -hex 32` prints a good one");
      }
      if (this.principals.getOrInsert(hashOf(token), principal) !== principal) {
        throw wrong("has the token of another name");
      }
    }
  }

  /** Whether a client may use the cell at all. */
  admits(caller: Caller): boolean {
    return this.admitsAnonymous || this.of(caller).length > 0;
  }

  /**
   * Returns a client's authenticated names. If the client sends a token, the connection's certificate is ignored,
   * because it may be a proxy's certificate.
   */
  of(caller: Caller): readonly string[] {
    const key = caller.authorization === undefined ? caller.socket : caller;
    let names = this.cache.get(key);
    if (names === undefined) this.cache.set(key, (names = this.namesOf(caller)));
    return names;
  }

  private namesOf({ authorization, socket }: Caller): readonly string[] {
    if (authorization === undefined) return namesIn(socket);
    const [, token] = /^Bearer (\S+)$/i.exec(authorization) ?? [];
    const principal = token === undefined ? undefined : this.principals.get(hashOf(token));
    return principal === undefined ? [] : [principal];
  }
}

/** The DNS names in a trusted certificate, or its common name if it has none, like those of `quorate certs client`. */
function namesIn(socket: Socket): readonly string[] {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return [];
  const names = socket.getPeerX509Certificate()?.subjectAltName ?? "";
  // Ignore a certificate whose list of names contains a quotation mark. Names with special characters are quoted, and
  // such a name could contain text that looks like another name.
  if (names.includes('"')) return [];
  const hosts = names.split(", ").flatMap((each) => /^DNS:([\w.-]+)$/.exec(each)?.[1] ?? []);
  if (hosts.length > 0) return hosts;
  // The certificate is null once the connection is closed, and `CN` is an array if the subject has several common
  // names.
  const certificate = socket.getPeerCertificate() as { readonly subject?: { readonly CN?: unknown } } | null;
  const name = certificate?.subject?.CN;
  // As on a node's other ports, only a DNS name makes a client the operator.
  return typeof name === "string" && name !== "" && name !== OPERATOR ? [name] : [];
}

function hashOf(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}
