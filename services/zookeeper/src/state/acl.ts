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
