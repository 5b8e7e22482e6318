/**
 * Parses and formats IP addresses with `ipaddr.js`. This file is separate from `address.ts`, so that clients and
 * browsers do not load the library.
 */

import { isIP } from "node:net";

import ipaddr from "ipaddr.js";

export type IpAddress = ipaddr.IPv4 | ipaddr.IPv6;

/**
 * Parses an IPv4 or IPv6 address, and returns undefined for any other text. A zone such as `%eth0` is dropped.
 *
 * Use this instead of the library's own parser, which differs from the operating system's in three ways. It accepts
 * `10.1` and `0x7f.0.0.1`, it rejects zones such as `%br-0` and `%eth0.5`, and it reads `::1.2.3.4` as
 * `::ffff:1.2.3.4`.
 */
export function parseIp(text: string): IpAddress | undefined {
  const bare = text.includes(":") ? text.replace(/%.*/, "").replace(/^::(?=\d+\.)/, "::0:") : text;
  return isIP(bare) === 0 ? undefined : ipaddr.parse(bare);
}

/**
 * Formats an address of 4 or 16 bytes in its canonical form (RFC 5952), such as `10.0.0.1` or `fe80::1`. An
 * IPv4-mapped IPv6 address becomes an IPv4 address.
 */
export function formatIp(bytes: Uint8Array): string {
  const ip = ipaddr.fromByteArray([...bytes]);
  return (ip instanceof ipaddr.IPv6 && ip.isIPv4MappedAddress() ? ip.toIPv4Address() : ip).toString();
}
