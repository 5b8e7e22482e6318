/** `quorate serve`: runs one node until it is stopped. */

import { isError } from "@quorate/kernel";
import { HostError } from "@quorate/host";
import { ListenError } from "@quorate/net";
import type { Logger } from "@quorate/net/logging";
import { type CompleteSettings, finalSettings, nodeSettings, RunningNode, asTransientError } from "@quorate/server";
import { saveCompileCache } from "@quorate/server/compile-cache";
import { reasonOf, ServerError } from "@quorate/server/settings";
import { StorageError } from "@quorate/storage";

import { changedFiles } from "./changed-files.ts";
import { CliError, EXIT, type ExitStatus } from "./errors.ts";
import { collectLater, collectSooner } from "./gc.ts";
import { ParentChannel } from "./ipc.ts";
import type { Terminal } from "./terminal/terminal.ts";

/** The flags of `quorate serve`. Besides `config`, the object has one property for each setting that was given. */
export interface ServeFlags {
  readonly config?: string;
}

/** Time to transfer leadership when the node stops. */
const GRACE_MS = 2000;
/** Time for the process to exit by itself after the node has stopped. */
const LINGER_MS = 1000;
/**
 * How often to check the certificate files for changes. They are also checked before each TLS handshake with a client.
 */
const FILES_MS = 1000;

/** The reason why a node stops: a request, or `error`. */
type End = { readonly graceMs: number } | { readonly error: unknown };

/**
 * Runs a node until it is asked to stop.
 * @throws ServerError or CliError if it could not start or stopped by itself.
 */
export function serve({ config: file, ...flags }: ServeFlags, terminal: Terminal): Promise<ExitStatus> {
  return serveWith(() => nodeSettings({ flags, environment: process.env, file }), terminal, {
    portAdvice:
      "stop the program that uses it, such as a cluster that is already running, or choose other ports with --port-base",
  });
}

/**
 * Like {@link serve}, but the caller supplies lifecycle callbacks and the function that reads the settings. See {@link
 * runNode}.
 */
export async function serveWith(
  read: () => CompleteSettings,
  terminal: Terminal,
  hooks: NodeHooks = {},
): Promise<ExitStatus> {
  const parent = new ParentChannel();
  process.on("uncaughtException", (error) => {
    process.stderr.write(`quorate: internal error: ${error.stack ?? error.message}\n`);
    process.exit(EXIT.bug);
  });
  try {
    for (;;) {
      try {
        await runNode(read, parent, terminal, hooks);
        return EXIT.fine;
      } catch (error) {
        const cause = error instanceof ServerError && error.data.code === "transient" ? error.cause : undefined;
        if (!(cause instanceof HostError) || (cause.data.code !== "resumes" && hooks.restarts !== true)) throw error;
        terminal.warn(`quorate: ${reasonOf(error)}`);
      }
    }
  } catch (error) {
    const isInUse = error instanceof ListenError && error.inUse;
    const reason = reasonOf(error) + (isInUse && hooks.portAdvice ? `: ${hooks.portAdvice}` : "");
    const isRemoved = error instanceof ServerError && error.data.code === "removed";
    const recoverable = isRecoverable(error);
    await parent.send(isRemoved ? { type: "removed", reason } : { type: "failed", reason, recoverable });
    throw recoverable ? new CliError({ code: "transient", reason }) : error;
  } finally {
    parent.close();
    // Force the exit after a while, because a leaked handle would keep the process alive with its lock and its ports.
    setTimeout(() => process.exit(), LINGER_MS).unref();
  }
}

interface NodeHooks {
  readonly logger?: Logger;
  /** What to tell the user if a port is in use. It depends on the command, because each has its own flags for ports. */
  readonly portAdvice?: string;
  /** Whether the node starts again within the process when the cluster has rejected its data, instead of exiting. */
  readonly restarts?: boolean;
  /** Called once the node's ports are open. */
  readonly onServing?: () => void;
  /** Called once the leaders of the node's consensus groups have confirmed that it can serve clients. */
  readonly onReady?: () => void;
  /** Called whenever one of the node's groups reports a leader. */
  readonly onLeader?: () => void;
  /** Aborting this signal stops the node, as SIGTERM does. */
  readonly signal?: AbortSignal;
}

/**
 * Starts a node and runs it until it stops. It does not restart the node.
 * @param read - Reads the settings and the files that they name. It is called again to reload certificates.
 * @throws as {@link serve}
 */
export async function runNode(
  read: () => CompleteSettings,
  parent: ParentChannel,
  terminal: Terminal,
  { logger, onServing, onReady, onLeader, signal }: NodeHooks,
): Promise<void> {
  const { promise: ended, resolve: end } = Promise.withResolvers<End>();
  const release = onStopRequest(parent, signal, (graceMs) => end({ graceMs }));
  let node: RunningNode | undefined;
  let settings: CompleteSettings | undefined;
  const renew = (): void => renewCertificates(node, read, terminal);
  let hasChanged = (): boolean => false;
  const renewChanged = (): void => void (node !== undefined && hasChanged() && renew());
  const watching = setInterval(renewChanged, FILES_MS).unref();
  process.on("SIGHUP", renew);
  parent.onMessage((message) => {
    if (message.type === "stop") end({ graceMs: message.graceMs });
    else node?.locate(message.member, message.addresses);
  });
  try {
    const given = read();
    hasChanged = changedFiles(given.certificateFiles);
    const stop = new AbortController();
    void ended.then(() => stop.abort());
    const onWait = (reason: string) => terminal.write(`${given.name} is waiting for ${reason}\n`);
    settings = await finalSettings(given, { onWait, signal: stop.signal });
    // The node was stopped while it was still waiting to start.
    if (settings === undefined) return;
    const { name } = settings;
    node = new RunningNode({
      settings,
      logger,
      beforeHandshake: renewChanged,
      onLeader: (leadership) => {
        void parent.send({ type: "leader", ...leadership });
        if (leadership.leader !== null) onLeader?.();
      },
      onListening: (addresses) => void parent.send({ type: "listening", addresses }),
      onFatal: (error) => end({ error }),
    });
    const addresses = await node.start();
    void parent.send({ type: "serving", addresses, isReplicated: node.isReplicated });
    const ports = Object.entries(addresses).map((entry) => entry.join(" "));
    terminal.write(`${name} serves ${ports.join(", ")}\n`);
    onServing?.();
    saveCompileCache();
    // These change flags of V8, after which it would reject the cached code. So they wait until the node has started.
    if (settings.services.includes("documents")) collectSooner();
    else collectLater();
    if (onReady !== undefined) void node.ready().then((isReady) => isReady && onReady());
    const reason = await ended;
    if ("graceMs" in reason) return await node.stop(reason.graceMs);
    // Stop gracefully if the cluster has removed this node, so that its clients get their last answers.
    await node.stop(isRemoval(reason.error) ? GRACE_MS : 0);
    if (isRemoval(reason.error)) throw reason.error;
    const text = `stopped itself: ${reasonOf(reason.error)}`;
    throw new ServerError({ code: "node", node: name, reason: text }, reason.error);
  } catch (error) {
    if (isRemoval(error)) throw new ServerError({ code: "removed", reason: error.message });
    throw settings === undefined ? error : asTransientError(settings, error);
  } finally {
    release();
    clearInterval(watching);
    process.off("SIGHUP", renew);
  }
}

/** Reloads the certificates. If the files are invalid, the node prints a warning and keeps the old certificates. */
function renewCertificates(node: RunningNode | undefined, read: () => CompleteSettings, terminal: Terminal): void {
  try {
    node?.renewCertificates(read());
  } catch (error) {
    if (!(error instanceof ServerError)) throw error;
    terminal.warn(`quorate: certificates were not renewed: ${reasonOf(error)}`);
  }
}

function isRemoval(error: unknown): error is HostError {
  return error instanceof HostError && error.data.code === "removed";
}

/**
 * Whether a restart may fix the error. A full disk, a lack of file descriptors and most bugs are temporary, but damaged
 * data is not.
 */
export function isRecoverable(error: unknown): boolean {
  if (error instanceof ServerError && error.data.code === "transient") return true;
  const cause = error instanceof ServerError ? error.cause : error;
  const isDiskFault = cause instanceof StorageError && ["diskFull", "io"].includes(cause.code);
  // A node that stopped itself because of a bug can be restarted. Its data is intact, and its log has the stack trace.
  const hasStopped = error instanceof ServerError && error.data.code === "node";
  const isExpected = cause instanceof StorageError || cause instanceof HostError;
  const isBug = hasStopped && isError(cause) && !isExpected;
  return isDiskFault || isBug || cause instanceof ListenError;
}

/** Calls `stop` on signals and when the parent exits. Returns a function that removes the handlers. */
function onStopRequest(
  parent: ParentChannel,
  signal: AbortSignal | undefined,
  stop: (graceMs: number) => void,
): () => void {
  const onTerminate = (): void => stop(GRACE_MS);
  // Ctrl-C sends SIGINT to all processes of a terminal. If there is a parent, it decides when to stop.
  const onInterrupt = (): void => {
    if (!parent.isOpen) stop(GRACE_MS);
  };
  process.on("SIGTERM", onTerminate);
  process.on("SIGINT", onInterrupt);
  parent.onClose(onTerminate);
  signal?.addEventListener("abort", onTerminate);
  return () => {
    signal?.removeEventListener("abort", onTerminate);
    process.off("SIGTERM", onTerminate);
    process.off("SIGINT", onInterrupt);
  };
}
