/** Identities of connections: addresses, certificates, users with passwords, and the administrator. */

import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

import { unmapped } from "@quorate/net";

import { type Identity, SUPER } from "../state/acl.ts";
import { inFull } from "../state/ip-addresses.ts";

export interface LoginRules {
  /** `user:digest` of the administrator; `""` if there is none. */
  readonly superDigest: string;
  /** The hash function of the scheme `digest`, or `off`. */
  readonly digest: string;
  /**
   * The names that a client may give with the `ensemble` scheme, which it uses to verify that it has reached the right
   * ensemble.
   */
  readonly ensembleNames: readonly string[];
}

/**
 * How Node starts an email address in a certificate's subject. Java writes the same attribute as an OID and a DER
 * value, so it has to be converted.
 */
const EMAIL = "emailAddress=";

/**
 * Converts `user:password` into the identity used in access control lists, where the password is replaced by a digest.
 * As in ZooKeeper, credentials without a colon are a user without a password.
 * @param credentials - UTF-8, with one character per byte.
 */
function digestIdentity(credentials: string, hash: string): Identity {
  const [user = ""] = Buffer.from(credentials, "latin1").toString().split(":");
  const digest = createHash(hash).update(credentials, "latin1").digest("base64");
  return { scheme: "digest", id: `${user}:${digest}` };
}

/** Returns the identities that an `addauth` request proves, or undefined if the request is invalid. */
export function authenticate(
  scheme: string,
  credentials: string,
  { superDigest, digest, ensembleNames }: LoginRules,
): readonly Identity[] | undefined {
  // Every connection has its address as an identity already.
  if (scheme === "ip") return [];
  if (scheme === "ensemble" && ensembleNames.includes(credentials)) return [];
  if (scheme !== "digest" || digest === "off") return undefined;
  const identity = digestIdentity(credentials, digest);
  return identity.id === superDigest ? [identity, { scheme: SUPER, id: "" }] : [identity];
}

/** Identities that a connection has without a request: its address, and the subject of a verified certificate. */
export function connectionIdentities(socket: Socket): readonly Identity[] {
  const address = unmapped(socket.remoteAddress);
  const forms = new Set([address, inFull(address)]);
  const identities = Array.from(forms, (form) => ({ scheme: "ip", id: form }));
  if (!(socket instanceof TLSSocket) || !socket.authorized) return identities;
  return [...identities, { scheme: "x509", id: javaName(socket.getPeerX509Certificate()?.subject) }];
}

/**
 * Formats a certificate's subject as Java does: in RFC 2253 form, with the most specific part first.
 * @param subject - The subject as Node reports it, with one part per line.
 */
function javaName(subject: string = ""): string {
  const parts = subject.split("\n").map((part) => {
    if (!part.startsWith(EMAIL)) return part;
    const value = Buffer.from(part.slice(EMAIL.length).replaceAll("\\", ""));
    return `1.2.840.113549.1.9.1=#${Buffer.from([0x16, value.length, ...value]).toString("hex")}`;
  });
  return parts.toReversed().join(",");
}
