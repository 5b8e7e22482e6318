/**
 * Access control lists. A list belongs to one node and is not inherited. A connection has identities
 * (its address, digest users, a certificate, a SASL user); an entry grants its permissions to the
 * identities that match it.
 */

import { isIP } from "node:net";

export const Permission = { read: 1, write: 2, create: 4, delete: 8, admin: 16, all: 31 } as const;

/** Either an identity of a connection, or the pattern in an ACL entry against which such identities are matched. */
export interface Identity {
  readonly scheme: string;
  readonly id: string;
}

export interface AclEntry extends Identity {
  readonly permissions: number;
}

export type Acl = readonly AclEntry[];

export const OPEN_ACL: Acl = [{ permissions: Permission.all, scheme: "world", id: "anyone" }];
export const READ_ACL: Acl = [{ permissions: Permission.read, scheme: "world", id: "anyone" }];

/** The administrator's scheme: every list grants this identity all permissions. */
export const SUPER = "super";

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

/**
 * Converts a client's list for storage. An `auth` entry is replaced by the connection's authenticated identities.
 * Returns undefined if an entry is invalid or the list is empty.
 */
export function resolveAcl(asked: Acl, holder: { readonly identities: readonly Identity[] }): Acl | undefined {
  if (asked === OPEN_ACL || isOpen(asked)) return OPEN_ACL;
  const resolved: AclEntry[] = [];
  // Remove duplicates only among the entries that the client has sent. As in ZooKeeper, expanding an `auth` entry may
  // still produce a duplicate.
  for (const entry of new Map(asked.map((each) => [textOf(each), each])).values()) {
    const { scheme, id, permissions } = entry;
    if (scheme === "auth") {
      const authentic = holder.identities.filter(({ scheme: by }) => by !== "ip" && by !== SUPER);
      if (authentic.length === 0) return undefined;
      for (const identity of authentic) resolved.push({ permissions, ...identity });
    } else if (isValidEntry(scheme, id)) resolved.push(entry);
    else return undefined;
  }
  return resolved.length === 0 ? undefined : resolved;
}

/** Whether a list is {@link OPEN_ACL}, as most are. */
function isOpen([entry, ...others]: Acl): boolean {
  const { permissions, scheme, id } = entry ?? {};
  const isEveryone = scheme === "world" && id === "anyone";
  return isEveryone && permissions === Permission.all && others.length === 0;
}

/** A string that is the same for equal lists. */
export function aclKey(acl: Acl): string {
  return acl.map(textOf).join("\n");
}

function textOf({ permissions, scheme, id }: AclEntry): string {
  return `${permissions}:${scheme}:${id}`;
}

function isValidEntry(scheme: string, id: string): boolean {
  switch (scheme) {
    case "world":
      return id === "anyone";
    case "digest":
      return id.split(":").length === 2;
    case "ip": {
      const [address = "", bits, ...rest] = id.split("/");
      const most = isIP(address) === 4 ? 32 : 128;
      const isRange = bits === undefined || (/^\d+$/.test(bits) && +bits <= most);
      return isIP(address) !== 0 && rest.length === 0 && isRange;
    }
    case "sasl":
    case "x509":
    case SUPER:
      return id !== "";
    default:
      return false;
  }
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
  const [own, wanted] = [addressBits(address), addressBits(network)];
  return own.length === wanted.length && own.slice(0, +bits) === wanted.slice(0, +bits);
}

/** Returns an address as a string of zeros and ones. */
function addressBits(address: string): string {
  if (isIP(address) === 4) {
    return address
      .split(".")
      .map((part) => (+part).toString(2).padStart(8, "0"))
      .join("");
  }
  const [head = "", tail] = address.split("::");
  const words = (text: string | undefined): string[] => text?.split(":").filter(Boolean) ?? [];
  const before = words(head);
  const after = words(tail);
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => "0");
  return [...before, ...zeros, ...after]
    .map((word) => Number.parseInt(word, 16).toString(2).padStart(16, "0"))
    .join("");
}
