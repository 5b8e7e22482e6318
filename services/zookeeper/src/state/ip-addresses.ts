/**
 * Normalises IPv6 addresses for ACLs. An `ip` entry without a mask is compared as text. That cannot change, because
 * replicas of all releases must compute the same result for a command. So a connection has two identities, for the
 * shortest and the full form of its address, and an entry is converted to one of these forms before it enters the log.
 */

import { isIPv6 } from "node:net";

/** Expands an IPv6 address to all eight groups, as Java writes it in access control lists. */
export function inFull(address: string): string {
  const [head = "", tail] = address.split("::");
  if (tail === undefined) return address;
  const before = head.split(":").filter(Boolean);
  const after = tail.split(":").filter(Boolean);
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => "0");
  return [...before, ...zeros, ...after].join(":");
}

/**
 * Converts the id of an `ip` entry into one of the two forms that a connection's identities have. Ranges, IPv4
 * addresses and invalid ids are unchanged.
 */
export function inMatchingForm(id: string): string {
  if (!isIPv6(id) || /[.%]/.test(id)) return id;
  const shortest = new URL(`http://[${id}]`).hostname.slice(1, -1);
  return id === shortest ? id : inFull(shortest);
}
