/**
 * A listening port, with or without TLS, at one or more addresses. Its limits protect the process from its clients:
 * - The number of connections is limited, in total and for each remote address, and some file descriptors stay reserved
 *   for the log.
 * - A connection must deliver its first complete message before a deadline, which includes the TLS handshake. Otherwise
 *   it is destroyed.
 * - At a limit, the oldest connection that has not sent a message is closed to make room, so idle connections cannot
 *   keep clients out.
 * - If an event listener throws, only its connection ends, not the process.
 * - TCP keepalive closes the connections of machines that have vanished.
 */

import { createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer, type Server as TlsServer, type TlsOptions, type TLSSocket } from "node:tls";

import { invariant } from "@quorate/kernel";

import { lostAuthority, watchExpiry } from "./accepted-certificate.ts";
import { type Address, formatAddress, unmapped } from "./address.ts";
import { parseIp } from "./ip.ts";
import { connectionDescriptors } from "./descriptors.ts";
import { bind, type Listener } from "./listener.ts";
import type { PeerWarnings } from "./peer-warnings.ts";
import { type CheckClient, RenewableTls } from "./renewable-tls.ts";
import { tcpSocketOf, endpoint, REVOKED, watchHandshakes } from "./tls-faults.ts";

export interface PortLimits {
  /** Maximum number of open connections. Default 10,000. */
  readonly connections: number;
  /**
   * Maximum number of open connections from one IPv4 address or one IPv6 network (/64). Default
   * half of `connections`.
   */
  readonly connectionsPerAddress: number;
  /**
   * Whether to count each IPv6 address separately instead of its /64 network. A client with a whole network can then
   * evade the limit. Default false.
   */
  readonly exactAddresses: boolean;
  /** Time from accepting a connection to its first complete message. Default 10 s. */
  readonly handshakeMs: number;
}

/**
 * A port's TLS settings: either plain `node:tls` options, including `requestCert` and `ca` for client certificates, or
 * a `RenewableTls`.
 */
export type PortTls = TlsOptions | RenewableTls;

export interface PortOptions {
  /** Serves a connection, after the TLS handshake if there is one. */
  readonly onConnection: (connection: Incoming) => void;
  readonly tls?: PortTls | undefined;
  /** The protocols that clients may select over TLS, by ALPN (RFC 7301). */
  readonly alpnProtocols?: string[];
  readonly limits?: Partial<PortLimits> | undefined;
  /** Logs why connections were refused, expired or failed. */
  readonly warnings?: PeerWarnings | undefined;
}

/** Idle time before the first keepalive probe. Node then allows only ten seconds for an answer. */
const KEEPALIVE_MS = 120_000;
/** The first byte of a TLS handshake (RFC 8446 §5.1). */
const TLS_HANDSHAKE = 0x16;

/** An accepted connection. */
export interface Incoming {
  /** The socket to read from and write to. It is a `TLSSocket` if the connection uses TLS. Any error destroys it. */
  readonly socket: Socket;
  /** `host:port` of the other end. */
  readonly from: string;
  /** Call this when the first message is complete, to cancel the connection's deadline. It may be called repeatedly. */
  readonly handshakeDone: () => void;
  /**
   * An optional callback for graceful shutdown, set by the code that serves the connection. It should finish pending
   * work and then end the connection.
   */
  onDrain?: () => void;
}

/** The state of an open connection. */
interface Open {
  readonly tcp: Socket;
  readonly network: string;
  /** The timer that closes the connection unless its first message arrives. Undefined after that message. */
  deadline: NodeJS.Timeout | undefined;
  /** The connection as the protocol sees it. Undefined until the TLS handshake is complete. */
  incoming: Incoming | undefined;
}

/**
 * @example
 * const port = new Port({
 *   onConnection: ({ socket, handshakeDone }) => socket.once("data", handshakeDone).pipe(socket),
 * });
 * const { port: number } = await port.listen({ host: "127.0.0.1", port: 0 });
 */
export class Port {
  /** Number of connections that were refused or closed because of a limit. */
  refused = 0;
  /** Number of connections that were closed because they sent no complete message in time. */
  expired = 0;
  private readonly options: PortOptions;
  private readonly limits: PortLimits;
  private readonly servers: Server[] = [];
  private readonly tls: RenewableTls | undefined;
  private readonly secure: TlsServer | undefined;
  private stopRenewing: (() => void) | undefined;
  private readonly open = new Map<Socket, Open>();
  /** Connections without a complete message, oldest first. */
  private readonly silent = new Set<Open>();
  /** Called when the last connection has closed. It is set while the port is closing. */
  private onEmpty: (() => void) | undefined;
  private readonly perNetwork = new Map<string, number>();

  constructor(options: PortOptions) {
    this.options = options;
    const connections = options.limits?.connections ?? 10_000;
    this.limits = {
      connections,
      connectionsPerAddress: options.limits?.connectionsPerAddress ?? connections / 2,
      exactAddresses: options.limits?.exactAddresses ?? false,
      handshakeMs: options.limits?.handshakeMs ?? 10_000,
    };
    const { tls } = options;
    this.tls = tls === undefined || tls instanceof RenewableTls ? tls : new RenewableTls(tls);
    this.secure = this.tls && this.createSecure(this.tls);
  }

  get connections(): number {
    return this.open.size;
  }

  /**
   * Starts listening, and resolves to the address, with the actual port if port 0 was given. It may be called for
   * several addresses, which then share the limits.
   * @throws ListenError
   */
  async listen(listener: Listener): Promise<Address> {
    const { encryption = this.secure === undefined ? "none" : "required" } = listener;
    invariant(encryption === "none" || this.secure !== undefined, "TLS has certificates");
    const server = createServer({ noDelay: true }, (socket) => this.accept(socket, encryption));
    this.servers.push(server);
    const address = await bind(server, listener);
    server.on("error", (error) => this.warn(formatAddress(address), error.message));
    return address;
  }

  /** Listens at `listener` in place of the former addresses. Open connections continue. @throws ListenError */
  async move(listener: Listener): Promise<Address> {
    const address = await this.listen(listener);
    for (const former of this.servers.splice(0, this.servers.length - 1)) former.close();
    return address;
  }

  /**
   * Accepts no more connections and drains the open ones. Those still open after `graceMs` are
   * destroyed. Resolves when all are closed.
   */
  async close(graceMs: number = 0): Promise<void> {
    this.stopRenewing?.();
    const stopped = this.servers.map((server) => new Promise((resolve) => server.close(resolve)));
    const emptied = new Promise<void>((resolve) => {
      this.onEmpty = resolve;
      if (this.open.size === 0) resolve();
    });
    for (const { tcp } of this.silent) tcp.destroy();
    for (const { incoming } of this.open.values()) incoming?.onDrain?.();
    const cut = setTimeout(() => {
      for (const tcp of this.open.keys()) tcp.destroy();
    }, graceMs);
    await Promise.all([...stopped, emptied]);
    clearTimeout(cut);
  }

  private createSecure(tls: RenewableTls): TlsServer {
    const { alpnProtocols } = this.options;
    const options = { ...(alpnProtocols && { ALPNProtocols: alpnProtocols }), ...tls.options };
    const server = createTlsServer(options, (socket) => {
      const connection = this.open.get(tcpSocketOf(socket));
      if (connection === undefined) socket.destroy();
      else if (tls.refuses(socket)) this.refuse(connection, REVOKED);
      else {
        watchExpiry(socket, () => this.refuse(connection, "its certificate has expired"));
        // The connection may already be destroyed. TLS accepts a resumed session even if its certificate has expired,
        // and `watchExpiry` then closes the connection at once.
        if (!connection.tcp.destroyed) void this.admit(connection, socket, tls.options.checkClient);
      }
    });
    applyPartialTrust(server, tls.options);
    let previous = tls.options;
    this.stopRenewing = tls.onRenewed(() => {
      server.setSecureContext(tls.options);
      applyPartialTrust(server, tls.options);
      const isUntrusted = lostAuthority(previous, tls.options);
      previous = tls.options;
      for (const connection of this.open.values()) {
        const { socket = connection.tcp } = connection.incoming ?? {};
        if (tls.refuses(socket)) this.refuse(connection, REVOKED);
        else if (isUntrusted(socket)) this.refuse(connection, "closed: a trusted CA was removed");
      }
    });
    server.on("tlsClientError", (_error, socket) => tcpSocketOf(socket).destroy());
    watchHandshakes(server, (from, fault) => this.warn(from, fault));
    return server;
  }

  private accept(tcp: Socket, encryption: Listener["encryption"]): void {
    tcp.on("error", () => tcp.destroy());
    tcp.setKeepAlive(true, KEEPALIVE_MS);
    // Read the remote address now, because it is no longer available once the connection has closed.
    const network = networkOf(tcp.remoteAddress, this.limits.exactAddresses);
    if (!this.makeRoom(network)) {
      this.refused++;
      this.warn(endpoint(tcp), "refused: too many connections");
      tcp.destroy();
      return;
    }
    const connection: Open = { tcp, network, deadline: undefined, incoming: undefined };
    connection.deadline = setTimeout(() => this.expire(connection), this.limits.handshakeMs);
    this.open.set(tcp, connection);
    this.silent.add(connection);
    this.perNetwork.set(network, (this.perNetwork.get(network) ?? 0) + 1);
    tcp.once("close", () => this.forget(connection));
    if (encryption !== "optional") return this.begin(connection, encryption === "required");
    tcp.once("data", (first) => {
      tcp.pause().unshift(first);
      const isSecure = first[0] === TLS_HANDSHAKE;
      this.begin(connection, isSecure);
      if (!isSecure) tcp.resume();
    });
  }

  private begin(connection: Open, isSecure: boolean): void {
    if (!isSecure) return this.serve(connection, connection.tcp);
    this.tls!.beforeHandshake();
    this.secure!.emit("connection", connection.tcp);
  }

  private async admit(connection: Open, socket: TLSSocket, check: CheckClient | undefined): Promise<void> {
    if (check === undefined || !socket.authorized) return this.serve(connection, socket);
    socket.on("error", () => socket.destroy());
    const fault = await check(socket).catch(String);
    if (fault !== undefined) this.refuse(connection, fault);
    else if (!connection.tcp.destroyed) this.serve(connection, socket);
  }

  private serve(connection: Open, socket: Socket): void {
    if (socket !== connection.tcp) socket.on("error", () => socket.destroy());
    const handshakeDone = (): void => this.endHandshake(connection);
    const from = endpoint(connection.tcp);
    connection.incoming = { socket, from, handshakeDone };
    const fail = (error: unknown): void => {
      this.warn(from, `closed: serving it failed (${String(error)})`);
      connection.tcp.destroy();
    };
    catchListeners(socket, fail);
    try {
      this.options.onConnection(connection.incoming);
    } catch (error) {
      fail(error);
    }
  }

  private refuse({ tcp }: Open, reason: string): void {
    this.refused++;
    this.warn(endpoint(tcp), reason);
    tcp.destroy();
  }

  private endHandshake(connection: Open): void {
    // This is called for every message, so return quickly after the first.
    if (connection.deadline === undefined) return;
    clearTimeout(connection.deadline);
    connection.deadline = undefined;
    this.silent.delete(connection);
  }

  private expire(connection: Open): void {
    this.expired++;
    const text = `closed: no complete message within ${this.limits.handshakeMs} ms`;
    this.warn(endpoint(connection.tcp), text);
    connection.tcp.destroy();
  }

  /** Takes a descriptor for a connection from `network`, if necessary by closing an idle connection. */
  private makeRoom(network: string): boolean {
    const { connections, connectionsPerAddress } = this.limits;
    const ofNetwork = this.perNetwork.get(network) ?? 0;
    if (ofNetwork >= connectionsPerAddress && !this.evict(network)) return false;
    if (this.open.size >= connections && !this.evict()) return false;
    const descriptors = connectionDescriptors();
    if (descriptors.take(1, this.open.size)) return true;
    return this.evict() && descriptors.take(1, this.open.size);
  }

  /**
   * Closes the oldest connection that has not sent a complete message, from `network` if that is given. Returns whether
   * there was one.
   */
  private evict(network?: string): boolean {
    for (const connection of this.silent) {
      if (network !== undefined && connection.network !== network) continue;
      this.refused++;
      this.warn(endpoint(connection.tcp), "closed: no message so far, and there are too many connections");
      this.forget(connection);
      connection.tcp.destroy();
      return true;
    }
    return false;
  }

  private forget(connection: Open): void {
    if (!this.open.delete(connection.tcp)) return;
    this.endHandshake(connection);
    connectionDescriptors().give(1);
    const left = this.perNetwork.get(connection.network)! - 1;
    if (left > 0) this.perNetwork.set(connection.network, left);
    else this.perNetwork.delete(connection.network);
    if (this.open.size === 0) this.onEmpty?.();
  }

  private warn(from: string, text: string): void {
    this.options.warnings?.warn(from, text);
  }
}

/**
 * Returns the key under which a client's connections are counted: its IPv4 address, or the first 64 bits of its IPv6
 * address, because one client may own a whole /64 network.
 */
export function networkOf(address: string | undefined, isExact: boolean = false): string {
  const host = unmapped(address);
  const ip = isExact || !host.includes(":") ? undefined : parseIp(host);
  return ip?.toNormalizedString().split(":", 4).join(":") ?? host;
}

/**
 * Enables `allowPartialTrustChain` on a TLS server. `node:tls` ignores that option for servers, so it is set directly
 * on the secure context, through an undocumented field.
 */
function applyPartialTrust(server: TlsServer, { allowPartialTrustChain }: TlsOptions): void {
  if (allowPartialTrustChain !== true) return;
  const { context } = Reflect.get(server, "_sharedCreds") as {
    readonly context: { readonly setAllowPartialTrustChain?: () => void };
  };
  // Bun and Deno lack this method.
  context.setAllowPartialTrustChain?.();
}

function catchListeners(socket: Socket, fail: (error: unknown) => void): void {
  const emit: (event: string, ...values: unknown[]) => boolean = socket.emit.bind(socket);
  socket.emit = (event: string, ...values: unknown[]) => {
    try {
      return emit(event, ...values);
    } catch (error) {
      fail(error);
      return true;
    }
  };
}
