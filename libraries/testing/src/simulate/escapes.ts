/**
 * Stops code that leaves the simulation. A real socket or child process answers in real time, and a written file
 * outlasts its run, so a seed would no longer decide the outcome.
 */

import childProcess from "node:child_process";
import dgram from "node:dgram";
import fs from "node:fs";
import http2 from "node:http2";
import net from "node:net";

import { type AppProcess, outside } from "./app-process.ts";
import type { Patches } from "./patches.ts";

export class EscapeError extends Error {
  override readonly name = "EscapeError";
}

const ADVICE = {
  "a socket":
    "Only simulated hosts can be reached, by TCP. Start a host that listens, and use its name as the address. For PostgreSQL, pass the postgres option, and connect to postgres.url.",
  TLS: "Simulated sockets carry plain TCP. Let the test configure an http:// or ws:// address, or switch the client's TLS off.",
  "HTTP/2": "Let the test configure HTTP/1.1, or pass your code a fake of the client.",
  "an old connection":
    "It was opened before this host started, and kept in something that hosts share. If a pool is kept on globalThis, keep it in a module's variable instead. If a package keeps it, name that package in ownPackages. Both need a host with an entry file; a host with a function must create its pool inside that function.",
  "a file":
    "Hosts may read files, but not change or watch them. Log to standard output, and keep data in PostgreSQL or in the test's variables.",
  "a child process": "Run that code on a simulated host instead.",
  "another thread":
    "Run that code on a simulated host instead, or pass your code a fake. If the thread is a logger's, as with pino's transport option, let the test configure logging to standard output.",
  "the real process":
    "That would end the test runner. Only a host that was started from an entry file may call process.exit. Otherwise, pass your code a function to call, such as its host's restart.",
};
type Route = keyof typeof ADVICE;

/**
 * The types of Node's async resources whose creation shows that code has left the simulation. They reveal calls that
 * our patches miss because the caller saved the original function earlier.
 */
const RESOURCES: readonly (readonly [RegExp, Route])[] = [
  [/^(TCPSERVER|TCPCONNECT|UDP|PIPECONNECT|GETADDRINFO|GETNAMEINFO|QUERY)/, "a socket"],
  [/^(FSEVENT|STATWATCHER)/, "a file"],
  [/^PROCESSWRAP/, "a child process"],
  [/^WORKER$/, "another thread"],
];

/** The functions of `node:fs` that change nothing. */
const READS = /^(read|[fl]?stat|access|exists|realpath|opendir|openAsBlob|close|glob|createReadStream)/;

/**
 * Matches the stack frames of tools that write their cache of compiled modules without having been called by Node's
 * loader.
 */
const TOOLING = /node_modules[\\/](@?vitest|vite|@?jest|tsx)/;

/** Matches the stack frames from which Node calls a loader. From `_compile`, it calls the module's own code instead. */
const CALLS_LOADER = /^(?!.*_compile).*node:internal\/modules\/(customization_hooks|cjs\/loader)/;

/** The operating system's side of a socket. That of a TLS socket wraps a plain one. */
interface Handle {
  readonly _parent?: Handle;
}

/** The handles that hosts have created. They cannot connect, so writing to their sockets reaches at most a fake. */
const unconnected = new WeakSet<object>();

export function patchEscapes(patches: Patches): void {
  const forbid = (owner: object, name: string, route: Route, call: string): void =>
    patches.divert(owner, name, (process, _, original) => {
      if (isLoaderAtWork()) return outside(original);
      throw escape(process, route, call);
    });
  for (const name of ["connect", "createServer"]) forbid(http2, name, "HTTP/2", name);
  for (const name of ["bind", "send"]) forbid(dgram.Socket.prototype, name, "a socket", "UDP");
  for (const name of functionsOf(childProcess)) forbid(childProcess, name, "a child process", name);
  for (const name of ["abort", "kill"]) forbid(globalThis.process, name, "the real process", `process.${name}`);
  for (const owner of [fs, fs.promises]) {
    for (const name of functionsOf(owner).filter((each) => !READS.test(each))) {
      patches.divert(owner, name, (process, [fd, flags], original) => {
        // Standard output and standard error are harmless, and `patchOutput` has redirected them.
        if (fd === 1 || fd === 2 || (/^open(Sync)?$/.test(name) && isReadOnly(flags))) return original();
        // Many programs make sure at their start that a folder exists, which changes nothing if it does.
        if (name.startsWith("mkdir") && fs.existsSync(fd as fs.PathLike)) return original();
        if (isLoaderAtWork()) return outside(original);
        throw escape(process, "a file", name);
      });
    }
  }
  // A socket may have been opened before the simulation, for example by a connection pool.
  patches.divert(net.Socket.prototype, "write", (process, _, original, socket) => {
    const { _handle: handle } = socket as { readonly _handle?: Handle | null };
    if (handle === null || handle === undefined || unconnected.has(handle._parent ?? handle)) return original();
    throw escape(process, "an old connection", "write");
  });
}

/** Fails the run if a host has created a resource of a type that leaves the simulation. */
export function checkResource(process: AppProcess, type: string, resource: object): void {
  if (type === "TCPWRAP" || type === "PIPEWRAP") {
    // Creating a socket is harmless, and fakes such as nock do so. They then replace these methods with their own.
    const connect = (_request: unknown, address: string, port: unknown): never => {
      throw escape(process, "a socket", typeof port === "number" ? `connect to ${address}, port ${port}` : "connect");
    };
    unconnected.add(Object.assign(resource, { connect, connect6: connect }));
  }
  const route = RESOURCES.find(([pattern]) => pattern.test(type))?.[1];
  if (route !== undefined && !isLoaderAtWork()) escape(process, route, type);
}

/** Fails the run and returns the error. The run fails even if the user's code catches that error and carries on. */
export function escape(process: AppProcess, route: Route, call: string): EscapeError {
  const error = new EscapeError(
    `Code on the host "${process.name}" escaped the simulation through ${route} (${call}). ${ADVICE[route]}`,
  );
  // We bypass the supervisor, which would restart a program that fails during its start, and so hide the escape.
  if (process.isAlive) process.world.fail(error, process.name);
  return error;
}

/** Returns the names of a module's public functions, without its classes. */
export function functionsOf(module: object): readonly string[] {
  return Object.keys(module).filter((name) => /^[a-z]/.test(name));
}

function isReadOnly(flags: unknown): boolean {
  const { O_WRONLY, O_RDWR, O_CREAT, O_TRUNC } = fs.constants;
  if (typeof flags === "number") return (flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) === 0;
  return typeof flags !== "string" || !/[wa+]/.test(flags);
}

/**
 * Whether the running code belongs to a module loader, such as tsx or @babel/register. A loader runs on the host that
 * imports a module, but its compiler's threads, child processes and cache files are no part of the application.
 */
function isLoaderAtWork(): boolean {
  // Formatting a stack may itself read source maps, which must not count as an escape.
  const stack = outside(() => {
    const [trace, limit] = [{ stack: "" }, Error.stackTraceLimit];
    Error.stackTraceLimit = Infinity;
    Error.captureStackTrace(trace, isLoaderAtWork);
    Error.stackTraceLimit = limit;
    return trace.stack;
  });
  // The first three lines are the stack's title and two frames of our own. Jest writes through a library.
  const frames = stack.split("\n").slice(3);
  const caller = frames.find((frame) => !frame.includes("write-file-atomic"));
  const innermostLoad = frames.find((frame) => frame.includes("node:internal/modules/"));
  return TOOLING.test(caller ?? "") || CALLS_LOADER.test(innermostLoad ?? "");
}
