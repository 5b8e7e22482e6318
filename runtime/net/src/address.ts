/** Parses and formats network addresses: `host:port`, with brackets around an IPv6 host, or `unix:path`. */

export interface Address {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  /** The port number. A server can use 0 to listen on any free port. */
  readonly port: number;
}

const UNIX = "unix:";

/**
 * Returns the address of a Unix socket, whose host is `unix:path`. The port is a meaningless 1, because 0 would mean
 * "not known yet".
 */
export function socketAddress(path: string): Address {
  return { host: UNIX + path, port: 1 };
}

/** The path of a Unix socket; undefined for other addresses. */
export function socketPath({ host }: Pick<Address, "host">): string | undefined {
  return host.startsWith(UNIX) ? host.slice(UNIX.length) : undefined;
}

/**
 * Parses `host:port`, `[::1]:port` or `unix:path`, and returns undefined for any other text. If `defaultPort` is given,
 * the port may be omitted, and an IPv6 address then needs no brackets.
 */
export function parseAddress(text: string, defaultPort?: number): Address | undefined {
  // `unix:` followed by only digits is a host called "unix" with a port, not a socket path.
  if (/^unix:(?!\d*$)/.test(text)) return socketAddress(text.slice(UNIX.length));
  const match = /^(?:\[([\w:.%-]+)\]|([^\s:[\]/]+))(?::(\d{1,5}))?$/.exec(text);
  if (match === null && defaultPort !== undefined && isIPv6(text)) return { host: text, port: defaultPort };
  const host = match?.[1] ?? match?.[2];
  const port = match?.[3] === undefined ? defaultPort : Number(match[3]);
  if (host === undefined || port === undefined || port > 0xffff) return undefined;
  return { host, port };
}

/**
 * Whether the text is an IPv6 address, optionally with a zone such as `%eth0`. It uses the URL parser instead of
 * `node:net`, because browsers load this file too.
 */
function isIPv6(text: string): boolean {
  const bare = /^([\da-f:.]+)(?:%[\w:.-]+)?$/i.exec(text)?.[1];
  return bare !== undefined && URL.canParse(`http://[${bare}]`);
}

/** The address of an HTTP server, and whether it uses TLS. */
export interface ServerUrl extends Address {
  readonly isSecure: boolean;
}

/**
 * Reads `http://host:port` and `unix://path`, or with TLS `https` and `unixs`. Returns undefined for any other text.
 */
export function parseUrl(text: string): ServerUrl | undefined {
  const [, scheme, secure, rest = ""] = /^(http|unix)(s?):\/\/(.+?)\/?$/.exec(text) ?? [];
  const address = scheme === "unix" ? socketAddress(rest) : parseAddress(rest);
  return address && { ...address, isSecure: secure === "s" };
}

export function formatUrl(url: ServerUrl): string {
  const path = socketPath(url);
  const scheme = (path === undefined ? "http" : "unix") + (url.isSecure ? "s" : "");
  return `${scheme}://${path ?? formatAddress(url)}`;
}

export function formatAddress({ host, port }: Address): string {
  if (host.startsWith(UNIX)) return host;
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Removes the prefix with which an IPv6 socket reports an IPv4 peer: `::ffff:10.0.0.1` becomes `10.0.0.1`. */
export function unmapped(address: string = ""): string {
  return address.replace(/^::ffff:(?=\d+\.)/, "");
}

/** Whether only processes on this machine can reach a host. */
export function isLoopback(host: string): boolean {
  if (host.startsWith(UNIX)) return true;
  return host === "localhost" || host === "::1" || /^127(\.\d{1,3}){3}$/.test(host);
}
