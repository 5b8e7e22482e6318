/**
 * Runs one member of a replicated state machine inside the application. See docs/internals/tours/open-and-replicate.md.
 */

import { checkCall, detached, FatalReporter, inCallerContext, QuorateError } from "@quorate/calls";
import { type EngineName, isEngineName, LEADER_TIMES, logLimits } from "@quorate/consensus";
import {
  createHost,
  type InitialState,
  HOST_OPTIONS,
  HostError,
  type HostOptions,
  publicError,
} from "@quorate/host/portable";
import { checkFunction, checkWholeNumber, type OptionNames } from "@quorate/kernel";
import { parseAddress } from "@quorate/net/address";
import { consoleLog } from "@quorate/net/log";

import { Applier } from "./applier.ts";
import { checkRestored, loadInitialState } from "./initial-state.ts";
import { started } from "./lifetime.ts";
import type { Chunks, SomeMachine } from "./machine.ts";
import { APPLIER_SETTINGS, RunningReplica } from "./running-replica.ts";
import { memorySpool, type Spool } from "./spool.ts";

export interface OpenOptions<M extends SomeMachine> extends HostOptions {
  /** Your state machine. Each member needs an instance of its own. */
  readonly machine: M;
  /** The consensus protocol: `"raft"` (the default), `"paxos"` or `"zab"`. It must be the same on all members. */
  readonly protocol?: EngineName | undefined;
  /**
   * Founds a new cluster on a backup, which comes from `replica.backup` or `backupOf`. The function returns the
   * backup's bytes, in chunks of any size. Give all founders the same backup, `protocol` and `machine.version`, or they
   * found nothing. The cluster serves no call before it has that state.
   *
   * A restore needs an empty log and an empty machine. A member with a log refuses to open, unless its cluster was
   * founded on this very backup. Leave the option out once each founder has served a read, because members that join or
   * rejoin get their state from the others.
   *
   * @example
   * const restoreFrom = () => createReadStream("seats.backup");
   * const replica = await open({ name, members, dataDir, machine, restoreFrom });
   */
  readonly restoreFrom?: (() => Chunks | Promise<Chunks>) | undefined;
  /** Cancels `open` if it aborts before the member has started. Afterwards it has no effect. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long a call waits for its result, in milliseconds. Default 10,000. It does not limit `open` itself, because a
   * large state may take long to load.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How long followers wait for a silent leader before they elect another, in milliseconds. Default 500. Raise it if
   * the network is slow or your program blocks its event loop for long. The leader sends five heartbeats in this time.
   */
  readonly electionMs?: number | undefined;
  /**
   * A snapshot replaces the log when the log has reached both this size in bytes and the size of the last snapshot.
   * Default 64 MiB. A lower value makes restarts faster, and snapshots more frequent.
   */
  readonly checkpointBytes?: number | undefined;
  /**
   * Called if this member has stopped by itself: its machine or its disk has failed, or it was removed from the
   * cluster. All further calls reject as `closed`. The error also goes to the `logger`, and is never thrown.
   */
  readonly onFatal?: ((error: Error) => void) | undefined;
}

/** All option names, for detecting misspelled options. The type makes the compiler check that the list is complete. */
const OPTIONS: OptionNames<OpenOptions<SomeMachine>> = {
  ...HOST_OPTIONS,
  machine: true,
  protocol: true,
  restoreFrom: true,
  signal: true,
  timeoutMs: true,
  electionMs: true,
  checkpointBytes: true,
  onFatal: true,
};

/**
 * Starts one member of a replicated state machine, with Raft (Ongaro and Ousterhout 2014), Multi-Paxos or Zab. It
 * resolves once the member has read its own disk, and has read and checked the whole backup in `restoreFrom` if it
 * needs that. It does not wait for the other members, but `execute` and `read` do.
 *
 * @throws TypeError or RangeError that names a wrong option.
 * @throws QuorateError `address` if the port is in use, `storage` if the data directory is in use or damaged, `refused`
 *   if the cluster does not accept this member or a lone member's machine has data without a log, or `cancelled`. With
 *   `restoreFrom`, also `refused` if the backup is damaged or has a later version, or if the machine has data. An error
 *   of the stream is passed on.
 * @throws Error if the machine fails while it restores its state. The machine's own error is the `cause`.
 * @example
 * const lines = [];
 * const machine = {
 *   lines,
 *   apply: (line) => lines.push(line),
 *   snapshot: () => lines.map((line) => new TextEncoder().encode(line)),
 *   async restore(chunks) {
 *     lines.length = 0;
 *     for await (const chunk of chunks) lines.push(new TextDecoder().decode(chunk));
 *   },
 * };
 * const replica = await open({ name: "a", members: { a: "127.0.0.1:0" }, dataDir: "data", machine });
 * await replica.execute("hello"); // 1
 * await replica.close();
 */
export async function open<M extends SomeMachine>(options: OpenOptions<M>): Promise<RunningReplica<M>> {
  checkOptions(options);
  const { machine, protocol = "raft", signal, timeoutMs, electionMs, checkpointBytes, logger = consoleLog } = options;
  const fatal = new FatalReporter(logger, options.onFatal);
  const applier = new Applier(machine, await spoolsIn(options.dataDir));
  // The machine's position decides whether the snapshot in the log is needed, so it must be known before the log is
  // read.
  await started(applier.drained(), { signal }, () => applier.jobs.stop());
  const stored = applier.position;
  // A machine with data founds no cluster, because that data may be the last copy of an earlier one. The host reports
  // no failure before it starts, and by then `replica` exists.
  const host = await createHost({ ...options, mayFound: stored === 0 }, (error) => replica.fail(error)).catch(
    (error: unknown) => Promise.reject(publicError(error)),
  );
  const restoreFrom = options.restoreFrom && inCallerContext(options.restoreFrom);
  let isLogEmpty = false;
  const onEmptyLog = async (): Promise<InitialState | undefined> => {
    isLogEmpty = true;
    return restoreFrom && loadInitialState(restoreFrom, applier, protocol, signal);
  };
  const group = host.replicate(
    {
      id: 1,
      name: "machine",
      machine: applier,
      engine: protocol,
      log: electionMs === undefined ? LEADER_TIMES : { electionMs, heartbeatMs: Math.floor(electionMs / 5) },
      replica: { ...APPLIER_SETTINGS, ...(checkpointBytes !== undefined && logLimits(checkpointBytes)) },
    },
    onEmptyLog,
  );
  const isAlone = Object.keys(options.members).length === 1;
  let isOpen = false;
  const replica: RunningReplica<M> = new RunningReplica({
    name: options.name,
    group,
    applier,
    timeoutMs,
    clusterIdentity: () => host.clusterIdentity,
    admissionFault: () => host.admissionFaultOf(group.id),
    checkAddress: (name, address) => checkAddress(options, name, address),
    checkGrowth() {
      if (isAlone) throw publicError(new HostError({ code: "foundsAlone", node: options.name }));
    },
    stop: (graceMs) => host.stop({ graceMs }),
    logger,
    // Do not call `onFatal` before `open` has resolved, because `open` then throws the error itself.
    onFatal: (error) => (isOpen ? fatal.report(error) : undefined),
    onClose: () => fatal.dismiss(),
  });
  const start = async (): Promise<void> => {
    // A failure of the machine stops the host, which then knows only that it was stopped.
    await host.start().catch((error: unknown) => Promise.reject(replica.failure ?? (error as Error)));
    await applier.drained();
    if (replica.failure !== undefined) throw replica.failure;
    if (restoreFrom !== undefined && !isLogEmpty) {
      await checkRestored(restoreFrom, host.clusterIdentity?.origin.state ?? "", signal);
    }
    if (stored === 0 || group.members.length > 0) return;
    if (isAlone) throw new QuorateError("refused", withoutLog(stored));
    logger.warn(`${withoutLog(stored)}. If its cluster is running, this member replaces the data by a snapshot`);
  };
  await started(detached(start), { signal }, () => replica.close());
  isOpen = true;
  return replica;
}

function checkOptions(options: OpenOptions<SomeMachine>): void {
  checkCall(options, OPTIONS);
  const { protocol = "raft", electionMs, checkpointBytes } = options;
  if (!isEngineName(protocol)) throw new RangeError(`protocol is ${String(protocol)}, but must be raft, paxos or zab`);
  if (options.restoreFrom !== undefined) checkFunction("restoreFrom", options.restoreFrom);
  checkWholeNumber("electionMs", electionMs, 5);
  checkWholeNumber("checkpointBytes", checkpointBytes, 1);
}

function withoutLog(position: number): string {
  return `the machine is at position ${position}, but the log is empty, so this member founds no cluster. To begin one with this data, save \`backupOf(machine)\`, and pass that backup to empty founders in \`restoreFrom\``;
}

/** Rejects a member's address if nobody could connect to it. */
function checkAddress(options: HostOptions, name: string, address: string | undefined): void {
  // Only a transport of the application knows what its addresses look like.
  if (options.transport !== undefined) {
    const listed = Object.entries(options.members).find(([member]) => member === name)?.[1];
    return detached(() => options.transport!.checkAddress?.(address ?? listed ?? ""));
  }
  const isReachable =
    address === undefined ? Object.hasOwn(options.members, name) : parseAddress(address) !== undefined;
  if (isReachable) return;
  throw new TypeError(`the address of ${name} must have the form host:port for TCP, but is ${JSON.stringify(address)}`);
}

async function spoolsIn(dataDir: string | undefined): Promise<() => Spool> {
  if (dataDir === undefined) return memorySpool;
  // The import is dynamic, so that this module also loads in a browser.
  const { fileSpool } = await import("./file-spool.ts");
  return () => fileSpool(dataDir);
}
