/** Identities of connections: addresses, certificates, users with passwords, and the administrator. */

import { createHash } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

import { type Identity, SUPER } from "../state/acl.ts";
import { inFull } from "../state/ip-addresses.ts";

/**
 * The identity for `user:password` in access control lists: the password becomes a digest. As in ZooKeeper, credentials
 * without a colon are a user without a password.
 * @param credentials - UTF-8, with one character per byte.
 */
function digestIdentity(credentials: string): Identity {
  const [user = ""] = Buffer.from(credentials, "latin1").toString().split(":");
  const digest = createHash("sha1").update(credentials, "latin1").digest("base64");
  return { scheme: "digest", id: `${user}:${digest}` };
}

/**
 * The identities that an `addauth` request authenticates; undefined if it is invalid.
 * @param superDigest - The administrator's `user:digest`; `""` for none.
 */
export function authenticate(
  scheme: string,
  credentials: string,
  superDigest: string,
): readonly Identity[] | undefined {
  // Every connection has its address as an identity already.
  if (scheme === "ip") return [];
  if (scheme !== "digest") return undefined;
  const identity = digestIdentity(credentials);
  return identity.id === superDigest ? [identity, { scheme: SUPER, id: "" }] : [identity];
}

/** Identities that a connection has without a request: its address, and the subject of a verified certificate. */
export function connectionIdentities(socket: Socket): readonly Identity[] {
  const address = (socket.remoteAddress ?? "").replace(/^::ffff:/, "");
  const forms = new Set([address, inFull(address)]);
  const identities = Array.from(forms, (form) => ({ scheme: "ip", id: form }));
  if (!(socket instanceof TLSSocket) || !socket.authorized) return identities;
  // Java names subjects with the most specific part first.
  const subject = Object.entries(socket.getPeerCertificate().subject).toReversed();
  const id = subject.map(([key, value]) => `${key}=${String(value)}`).join(",");
  return [...identities, { scheme: "x509", id }];
}
