/** The addresses at which a port listens: TCP ports and Unix sockets, each with or without TLS. */

import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";

import { type Address, formatAddress, type ServerUrl, socketPath } from "./address.ts";
import { systemPath } from "./local-sockets.ts";

/**
 * Length of the listen backlog. The system may lower it to its own limit. It is large because all clients of a failed
 * member reconnect to the others at once. With Node's default of 511, many would wait a second or more.
 */
const BACKLOG = 65_535;

export interface Listener extends Address {
  /**
   * Whether connections use TLS. With `optional`, each connection's first byte decides. Default: `required` if the port
   * has certificates.
   */
  readonly encryption?: "none" | "optional" | "required";
}

const REASONS: Readonly<Partial<Record<string, string>>> = {
  EADDRINUSE: "the port is in use",
  EADDRNOTAVAIL: "this machine has no such address",
};

/** The error for an address on which a port cannot listen. */
export class ListenError extends Error {
  override readonly name = "ListenError";
  readonly address: Address;
  /** Whether the port is in use, by this or another process. */
  readonly inUse: boolean;

  constructor(address: Address, cause: NodeJS.ErrnoException) {
    const inUse = cause.code === "EADDRINUSE";
    const reason = REASONS[cause.code ?? ""] ?? cause.message;
    super(`cannot listen on ${formatAddress(address)}: ${reason}`, { cause });
    this.address = address;
    this.inUse = inUse;
  }
}

/**
 * Converts URLs to listeners, one for each address. An address that is listed both with and without TLS accepts both.
 */
export function listenersAt(urls: readonly ServerUrl[]): readonly Listener[] {
  const listeners: Listener[] = [];
  for (const { host, port, isSecure } of urls) {
    const encryption = isSecure ? "required" : "none";
    const at = listeners.findIndex((each) => each.host === host && each.port === port && port > 0);
    if (at < 0) listeners.push({ host, port, encryption });
    else if (listeners[at]!.encryption !== encryption) {
      listeners[at] = { host, port, encryption: "optional" };
    }
  }
  return listeners;
}

/** Converts an address to the options that `listen` and `connect` of `node:net` take. */
export function netOptions({ host, port }: Address): Address | { readonly path: string } {
  const file = socketPath({ host });
  return file === undefined ? { host, port } : { path: systemPath(file) };
}

/**
 * Makes a server listen, and resolves to its address, with the actual port if port 0 was given. A stale Unix socket
 * from a killed process is replaced.
 * @throws ListenError
 */
export async function bind(server: net.Server, address: Address): Promise<Address> {
  try {
    const options = netOptions(address);
    if ("path" in options) await removeStale(options.path);
    // Without `exclusive`, the workers of `node:cluster` would share one socket, even for port 0. A connection would
    // then reach a random worker, although each of them is a different member with its own state.
    await once(server.listen({ ...options, backlog: BACKLOG, exclusive: true }), "listening");
  } catch (error) {
    throw new ListenError(address, error as NodeJS.ErrnoException);
  }
  const bound = server.address();
  return { host: address.host, port: typeof bound === "string" ? address.port : bound!.port };
}

async function removeStale(file: string): Promise<void> {
  // A named pipe disappears with its process.
  if (process.platform === "win32") return;
  if (fs.lstatSync(file, { throwIfNoEntry: false })?.isSocket() !== true) return;
  const probe = net.connect(file);
  await once(probe, "connect").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ECONNREFUSED") fs.rmSync(file);
  });
  probe.destroy();
}
