/** Addresses of ports, in the form `host:port`, with brackets around an IPv6 host. */

import { isIPv6 } from "node:net";

export interface Address {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  /** For a server, 0 stands for any free port. */
  readonly port: number;
}

/**
 * Reads `host:port` or `[::1]:port`. With `defaultPort` the port can be omitted, and then also the
 * brackets. Returns undefined for any other text.
 */
export function parseAddress(text: string, defaultPort?: number): Address | undefined {
  const match = /^(?:\[([\w:.%-]+)\]|([^\s:[\]/]+))(?::(\d{1,5}))?$/.exec(text);
  if (match === null && defaultPort !== undefined && isIPv6(text))
    return { host: text, port: defaultPort };
  const host = match?.[1] ?? match?.[2];
  const port = match?.[3] === undefined ? defaultPort : Number(match[3]);
  if (host === undefined || port === undefined || port > 0xffff) return undefined;
  return { host, port };
}

/** The address of an HTTP server, and whether it uses TLS. */
export interface ServerUrl extends Address {
  readonly isSecure: boolean;
}

/** Reads `http://host:port` or `https://host:port`. Returns undefined for any other text. */
export function parseUrl(text: string): ServerUrl | undefined {
  const [, scheme, rest = ""] = /^(https?):\/\/(.+?)\/?$/.exec(text) ?? [];
  const address = parseAddress(rest);
  return address && { ...address, isSecure: scheme === "https" };
}

export function formatUrl(url: ServerUrl): string {
  return `${url.isSecure ? "https" : "http"}://${formatAddress(url)}`;
}

export function formatAddress({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Whether only processes on this machine can reach a host. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127(\.\d{1,3}){3}$/.test(host);
}
