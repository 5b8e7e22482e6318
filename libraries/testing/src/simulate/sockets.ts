/** Leads `connect`, `listen` and `dns.lookup` on simulated hosts to the simulated network. */

import dns from "node:dns";
import http from "node:http";
import net from "node:net";

import { type AppProcess, outside } from "./app-process.ts";
import { escape } from "./escapes.ts";
import { mainGlobal, type Patches } from "./patches.ts";
import { attach } from "./socket-stream.ts";
import { addressOf, type ConnectionEnd, EVERY_PORT, hostAt } from "./tcp.ts";

const LOOPBACK = /^(localhost|127\.0\.0\.1|0\.0\.0\.0|\[?::1?\]?)$/;

/** For each server that listens on a simulated host, the function that closes it. */
const closers = new WeakMap<object, () => void>();

export function patchSockets(patches: Patches): void {
  patches.divert(net.Socket.prototype, "connect", (process, args, original, receiver) => {
    const socket = receiver as net.Socket;
    const { host = "localhost", port, path, callback } = parseArguments(args);
    const target = path ? undefined : route(process, host, port);
    // A fake such as nock may still answer for another address. If none does, `escapes.ts` stops the attempt.
    if (target === undefined) return original();
    if ("encrypted" in socket) throw escape(process, "TLS", `to ${host}`);
    if (socket.localPort !== undefined) throw new TypeError("a simulated socket connects only once; create a new one");
    if (callback !== undefined) socket.once("connect", callback);
    return attach(process, socket, process.tcp.connect(target, port));
  });
  patches.divert(net.Server.prototype, "listen", (process, args, _, receiver) => {
    const server = receiver as net.Server;
    const { port, path, callback } = parseArguments(args);
    if (path) throw escape(process, "a socket", `listen on ${path}`);
    if ("setSecureContext" in server) throw escape(process, "TLS", "listen");
    if (callback !== undefined) server.once("listening", callback);
    listen(process, server, port || process.tcp.freePort());
    return server;
  });
  patches.divert(net.Server.prototype, "close", (_, [callback], original, receiver) => {
    const server = receiver as net.Server;
    const close = closers.get(server);
    if (close === undefined) return original();
    if (typeof callback === "function") server.once("close", callback as () => void);
    close();
    return server;
  });
  patchLookup(patches);
  patchHttp(patches);
}

/**
 * Returns the host that a connection reaches. `localhost` is the caller's own host, but only for a port that it has
 * opened, because otherwise the caller means a real server on the developer's machine.
 */
export function route({ world, name, tcp }: AppProcess, host: string, port: number): string | undefined {
  const isOwn = LOOPBACK.test(host) && (tcp.ports.has(port) || tcp.ports.has(EVERY_PORT));
  return isOwn ? name : hostAt(world, host);
}

/** Lets a server accept the simulated connections to a port. */
export function listen(process: AppProcess, server: net.Server, port: number): void {
  const { tcp } = process;
  const emitSoon = (event: string, ...args: unknown[]): void =>
    mainGlobal.process.nextTick(() => server.emit(event, ...args));
  if (tcp.ports.get(port) !== undefined) {
    const error = new Error(`listen EADDRINUSE: address already in use :::${port}`);
    return emitSoon("error", Object.assign(error, { code: "EADDRINUSE", syscall: "listen", port }));
  }
  let connections = 0;
  const setListening = (value: boolean): unknown =>
    Object.defineProperty(server, "listening", { value, configurable: true });
  const closeIfDrained = (): void => {
    if (!server.listening && connections === 0) emitSoon("close");
  };
  const accept = (end: ConnectionEnd): void => {
    const socket = attach(
      process,
      new net.Socket({ allowHalfOpen: Reflect.get(server, "allowHalfOpen") === true }),
      end,
    );
    if (!server.listening || connections >= server.maxConnections) return void socket.resetAndDestroy();
    connections++;
    socket.once("close", () => (connections--, closeIfDrained()));
    server.emit("connection", socket);
  };
  tcp.listen(port, { accept });
  closers.set(server, () => {
    closers.delete(server);
    tcp.ports.set(port, undefined);
    setListening(false);
    closeIfDrained();
  });
  setListening(true);
  Object.assign(server, {
    address: () =>
      server.listening ? { address: addressOf(process.world, process.name), family: "IPv4", port } : null,
    getConnections: (callback: () => void) => (mainGlobal.process.nextTick(callback, null, connections), server),
  });
  emitSoon("listening");
}

function patchLookup(patches: Patches): void {
  const find = (process: AppProcess, [name, options]: readonly unknown[]): dns.LookupAddress | dns.LookupAddress[] => {
    const host = LOOPBACK.test(String(name)) ? process.name : hostAt(process.world, String(name));
    if (host === undefined) throw escape(process, "a socket", `DNS lookup of ${String(name)}`);
    const found = { address: addressOf(process.world, host), family: 4 };
    return (options as dns.LookupOptions | undefined)?.all === true ? [found] : found;
  };
  patches.divert(dns.promises, "lookup", (process, args) => Promise.resolve(find(process, args)));
  patches.divert(dns, "lookup", (process, args) => {
    const found = find(process, args);
    const results = Array.isArray(found) ? [found] : [found.address, found.family];
    mainGlobal.process.nextTick(args.at(-1) as () => void, null, ...results);
  });
}

/** Keeps apart what `node:http` would share between all hosts. */
function patchHttp(patches: Patches): void {
  // An agent reuses a connection for requests with the same name, and the global agent serves all hosts.
  patches.divert(http.Agent.prototype, "getName", ({ id }, _, original) => `${String(original())}:${id}`);
  // Node caches the date for its header, and clears the cache with a timer. That must not be a host's timer, which may
  // never fire.
  patches.divert(http.ServerResponse.prototype, "writeHead", ({ clock }, args, original, receiver) => {
    const response = receiver as http.ServerResponse;
    // Once a header has been set, Node treats headers in an array differently, so such a response keeps the real date.
    if (response.sendDate && !response.headersSent && !response.hasHeader("date") && !args.some(Array.isArray))
      response.setHeader("Date", new Date(clock.wallMs).toUTCString());
    return outside(original);
  });
}

interface Address {
  readonly host?: string | undefined;
  readonly port: number;
  readonly path?: string | undefined;
}

/** Reads the arguments of `connect` or `listen`: options, a port with a host, or a path, and then a callback. */
function parseArguments(given: readonly unknown[]): Address & { readonly callback: (() => void) | undefined } {
  // `net.connect` passes its arguments on as one array.
  const args = given.flat();
  const [first, second] = args;
  const callback = args.find((each): each is () => void => typeof each === "function");
  if (typeof first === "string" && Number.isNaN(Number(first))) return { port: 0, path: first, callback };
  const { host, port, path }: Partial<Record<keyof Address, unknown>> =
    typeof first === "object" && first !== null ? first : { port: first === callback ? 0 : first, host: second };
  const number = Number(port ?? 0);
  if (!Number.isInteger(number) || number < 0 || number > 65_535)
    throw Object.assign(new RangeError(`a port must be from 0 to 65535, but is ${number}`), {
      code: "ERR_SOCKET_BAD_PORT",
    });
  const text = (value: unknown): string | undefined => (typeof value === "string" && value !== "" ? value : undefined);
  return { host: text(host), port: number, path: text(path), callback };
}
