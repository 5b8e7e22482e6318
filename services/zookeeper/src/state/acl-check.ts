/** Checks a connection against an access control list. Clients import `acl.ts`, but need no parser of IP addresses. */

import { parseIp } from "@quorate/net/ip";

import { type Acl, type AclEntry, type Identity, OPEN_ACL, SUPER } from "./acl.ts";

/** Whether `acl` grants one of `permissions` to a connection with these identities. */
export function isAllowed(
  acl: Acl,
  permissions: number,
  holder: { readonly identities: readonly Identity[] },
): boolean {
  if (acl === OPEN_ACL || acl.length === 0) return true;
  for (const entry of acl) {
    if ((entry.permissions & permissions) !== 0 && entry.scheme === "world") return true;
  }
  const own = holder.identities;
  if (own.some(({ scheme }) => scheme === SUPER)) return true;
  return acl.some(
    (entry) => (entry.permissions & permissions) !== 0 && own.some((identity) => matches(entry, identity)),
  );
}

function matches(entry: AclEntry, identity: Identity): boolean {
  if (entry.scheme !== identity.scheme) return false;
  // As in ZooKeeper, the SASL user `super` has the permissions of all other SASL users.
  if (entry.scheme === "sasl" && identity.id === "super") return true;
  return entry.scheme === "ip" ? isInRange(identity.id, entry.id) : entry.id === identity.id;
}

/** Whether an address lies in a range like `10.0.0.0/8`. */
function isInRange(address: string, range: string): boolean {
  const [network = "", bits] = range.split("/");
  // Without a prefix length, compare the addresses as text. An IPv6 address still matches in its short and its full
  // form, because a connection is given both forms as identities.
  if (bits === undefined) return address === network;
  const [own, wanted] = [parseIp(address), parseIp(network)];
  return own !== undefined && own.kind() === wanted?.kind() && own.match(wanted, Number(bits));
}
