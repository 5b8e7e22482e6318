/**
 * Normalises IPv6 addresses for ACLs. An `ip` entry without a mask is compared as text. That cannot change, because
 * replicas of all releases must compute the same result for a command. So a connection has two identities, for the
 * shortest and the full form of its address, and an entry is converted to one of these forms before it enters the log.
 */

import { parseIp } from "@quorate/net/ip";

/** Expands an IPv6 address to all eight groups, as Java writes it in access control lists. A zone is kept. */
export function inFull(address: string): string {
  return address.replace(/^[^%]+/, (bare) => parseIp(bare)?.toNormalizedString() ?? bare);
}

/**
 * Converts the id of an `ip` entry into one of the two forms that a connection's identities have. Ranges, IPv4
 * addresses and invalid ids are unchanged.
 */
export function inMatchingForm(id: string): string {
  return /[.%]/.test(id) || id === parseIp(id)?.toString() ? id : inFull(id);
}
