/**
 * Forms of IPv6 addresses. An `ip` entry without a mask is compared as text, and must stay so, because the replicas of
 * all releases have to compute the same result for a command. So a connection has an identity for each of two forms, and
 * an entry gets one of these forms before it enters the log.
 */

import { isIPv6 } from "node:net";

/** An IPv6 address with all eight numbers, as Java writes it in access control lists. */
export function inFull(address: string): string {
  const [head = "", tail] = address.split("::");
  if (tail === undefined) return address;
  const before = head.split(":").filter(Boolean);
  const after = tail.split(":").filter(Boolean);
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => "0");
  return [...before, ...zeros, ...after].join(":");
}

/** The id of an `ip` entry in a form that connections have. Ranges, IPv4 and invalid ids are unchanged. */
export function inMatchingForm(id: string): string {
  if (!isIPv6(id) || /[.%]/.test(id)) return id;
  const shortest = new URL(`http://[${id}]`).hostname.slice(1, -1);
  return id === shortest ? id : inFull(shortest);
}
