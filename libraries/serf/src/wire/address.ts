/**
 * Converts between the protocol's addresses, which are strings, and their wire form: an IP address in bytes, and a
 * port.
 */

import { isIPv4 } from "node:net";

import { MalformedInput } from "@quorate/kernel";
import { formatIp, parseIp } from "@quorate/net/ip";

import { bytes, type Pack, record, uintOf } from "../msgpack/index.ts";

/** An address as memberlist's messages carry it. The IP address has 4 or 16 bytes. */
export interface Endpoint {
  readonly ip: Uint8Array;
  readonly port: number;
}

/** Go's `net.UDPAddr`. */
export interface UdpAddress extends Endpoint {
  readonly zone: Uint8Array;
}

export const udpAddress: Pack<UdpAddress> = record<UdpAddress>({
  ip: ["IP", bytes],
  port: ["Port", uintOf(16)],
  zone: ["Zone", bytes],
});

/** Parses `10.0.0.1:7946` or `[fe80::1]:7946`. @throws MalformedInput */
export function endpointOf(address: string): Endpoint {
  const colon = address.lastIndexOf(":");
  const port = Number(address.slice(colon + 1));
  if (colon < 1 || !Number.isInteger(port) || port < 0 || port > 0xffff) {
    throw new MalformedInput(`${address} is not an address`);
  }
  const host = address.slice(0, colon);
  return { ip: ipBytes(host.startsWith("[") ? host.slice(1, -1) : host), port };
}

/** Formats an endpoint as `ip:port`. An IPv4-mapped IPv6 address becomes an IPv4 address. */
export function addressOf({ ip, port }: Endpoint): string {
  if (ip.length === 4) return `${ip[0]}.${ip[1]}.${ip[2]}.${ip[3]}:${port}`;
  const host = ipText(ip);
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Formats an IP address as text, such as `10.0.0.1` or `fe80::1`.
 * @throws MalformedInput unless there are 4 or 16 bytes.
 */
export function ipText(ip: Uint8Array): string {
  if (ip.length !== 4 && ip.length !== 16) throw new MalformedInput(`an IP address of ${ip.length} bytes`);
  return formatIp(ip);
}

/**
 * Parses an IPv4 or IPv6 address into its bytes.
 * @throws MalformedInput if `host` is not an IP address.
 */
export function ipBytes(host: string): Uint8Array {
  // Most gossip carries an IPv4 address, which the general parser reads ten times more slowly.
  if (isIPv4(host)) return ipv4Bytes(host);
  const ip = parseIp(host);
  if (ip === undefined) throw new MalformedInput(`${host} is not an IP address`);
  return Uint8Array.from(ip.toByteArray());
}

function ipv4Bytes(host: string): Uint8Array {
  const ip = new Uint8Array(4);
  for (let i = 0, at = 0; i < host.length; i++) {
    if (host[i] === ".") at++;
    else ip[at] = 10 * ip[at]! + host.charCodeAt(i) - 0x30;
  }
  return ip;
}
