/**
 * Stops code that leaves the simulation. A real socket, file or child process answers in real time and differently on
 * each run, so a seed would no longer decide the outcome.
 */

import childProcess from "node:child_process";
import dgram from "node:dgram";
import dns from "node:dns";
import fs from "node:fs";
import net from "node:net";

import { type AppProcess, outside } from "./app-process.ts";
import type { Patches } from "./patches.ts";

export class EscapeError extends Error {
  override readonly name = "EscapeError";
}

const ADVICE = {
  "a socket":
    "Start a host of that name which calls serve, and reach it with fetch. Or use cluster.connect(), or pass your code a fake of the service.",
  "a file": "Read files and import modules before simulate(), and keep the run's data in memory.",
  "a child process": "Run that code on a simulated host instead.",
  "another thread": "Run that code on a simulated host instead, or pass your code a fake.",
  "the real process":
    "That would end the test runner. Pass your code a function to call instead, such as its host's restart.",
};
type Route = keyof typeof ADVICE;

/**
 * The types of Node's async resources whose creation shows that code has left the simulation. They reveal calls that
 * our patches miss because the caller saved the original function earlier.
 */
const RESOURCES: readonly (readonly [RegExp, Route])[] = [
  [/^(TCPSERVER|TCPCONNECT|UDP|PIPECONNECT|GETADDRINFO|GETNAMEINFO|QUERY)/, "a socket"],
  [/^(FSREQ|FSEVENT|STATWATCHER)/, "a file"],
  [/^PROCESSWRAP/, "a child process"],
  [/^WORKER$/, "another thread"],
];

/** Matches the stack frames of tools that read files on the code's behalf, to load a module or a source map. */
const TOOLING =
  /node:internal[\\/](modules|source_map|util|assert)|node_modules[\\/](@?vitest|vite|@?jest|@cspotcode|source-map-support|tsx)/;

/** The operating system's side of a socket. That of a TLS socket wraps a plain one. */
interface Handle {
  readonly _parent?: Handle;
}

/** The handles that hosts have created. They cannot connect, so writing to their sockets reaches at most a fake. */
const unconnected = new WeakSet<object>();

export function patchEscapes(patches: Patches): void {
  const forbid = (owner: object, name: string, route: Route, call: string): void =>
    patches.divert(owner, name, (process) => {
      throw escape(process, route, call);
    });
  forbid(dns, "lookup", "a socket", "DNS lookup");
  forbid(net.Server.prototype, "listen", "a socket", "listen");
  for (const name of ["bind", "send"]) forbid(dgram.Socket.prototype, name, "a socket", "UDP");
  for (const name of functionsOf(childProcess)) forbid(childProcess, name, "a child process", name);
  // After `process.exit(0)`, the test runner would report a pass, although the remaining seeds and checks never ran.
  for (const name of ["exit", "abort", "kill"]) forbid(globalThis.process, name, "the real process", `process.${name}`);
  for (const name of functionsOf(fs.promises)) forbid(fs.promises, name, "a file", name);
  for (const name of functionsOf(fs)) {
    patches.divert(fs, name, (process, [fd], original) => {
      // Standard output and standard error are harmless, and `patchOutput` has redirected them.
      if (fd === 1 || fd === 2) return original();
      if (TOOLING.test(callerOfPatch())) return outside(original);
      throw escape(process, "a file", name);
    });
  }
  // A socket may have been opened before the simulation, for example by a connection pool.
  patches.divert(net.Socket.prototype, "write", (process, _, original, socket) => {
    const { _handle: handle } = socket as { readonly _handle?: Handle | null };
    if (handle === null || handle === undefined || unconnected.has(handle._parent ?? handle)) return original();
    throw escape(process, "a socket", "write");
  });
}

/** Fails the run if a host has created a resource of a type that leaves the simulation. */
export function checkResource(process: AppProcess, type: string, resource: object): void {
  if (type === "TCPWRAP" || type === "PIPEWRAP") {
    // Creating a socket is harmless, and fakes such as nock do so. They then replace these methods with their own.
    const connect = (): never => {
      throw escape(process, "a socket", "connect");
    };
    unconnected.add(Object.assign(resource, { connect, connect6: connect }));
  }
  const route = RESOURCES.find(([pattern]) => pattern.test(type))?.[1];
  if (route !== undefined) escape(process, route, type);
}

/** Fails the run and returns the error. The run fails even if the user's code catches that error and carries on. */
export function escape(process: AppProcess, route: Route, call: string): EscapeError {
  const error = new EscapeError(
    `Code on the host "${process.name}" escaped the simulation through ${route} (${call}). ${ADVICE[route]}`,
  );
  process.fail(error);
  return error;
}

/** Returns the names of a module's public functions, without its classes. */
export function functionsOf(module: object): readonly string[] {
  return Object.keys(module).filter((name) => /^[a-z]/.test(name));
}

/** Returns the stack frame that called a patched function. */
function callerOfPatch(): string {
  // Formatting a stack may itself read source maps, which must not count as an escape.
  const stack = outside(() => {
    const trace = { stack: "" };
    Error.captureStackTrace(trace, callerOfPatch);
    return trace.stack;
  });
  // The first three lines are the stack's title, the patch and its proxy.
  return stack.split("\n")[3] ?? "";
}
