/**
 * Assembles a replicated group on this node: the consensus log, the replica on top of it, the driver that runs them,
 * and the `Group` that services call.
 */

import {
  NodeReplica,
  type EngineName,
  engines,
  type LogSettings,
  NEW_DISK,
  REPLICA_DEFAULTS,
  type ReplicaConfig,
  replicaMessageCodec,
  type ReplicaOutput,
  replicaPlaceholder,
  type ReplicaVocabulary,
  type StateMachine,
  type ValueDisk,
  virtualLog,
  virtualLogMessageCodec,
  virtualLogPlaceholder,
  type VirtualLogNote,
  type VirtualLogVocabulary,
} from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";
import { PeerWarnings } from "@quorate/net/peer-warnings";
import type { Turn } from "@quorate/net/turn";

import type { SharedLog, SharedTransport } from "../driver.ts";
import { HostError } from "../errors.ts";
import { Group } from "./group.ts";
import { HostedProcess } from "../hosted-process.ts";
import type { TimeSource } from "./log-clock.ts";
import { DiskRouting, withNames } from "../disk-ids.ts";
import { isWarning, logMessageOf } from "./notes.ts";
import { groupRecordCodec } from "./records.ts";

export interface GroupOptions<Result> {
  /** The group's id, between 1 and 1,000. It must be the same on every node, and must never change. */
  readonly id: number;
  readonly name: string;
  readonly machine: StateMachine<Result>;
  /**
   * The consensus protocol with which a new group starts. It must be the same on all initial members. Default `raft`. A
   * group with existing data ignores this option, because it may have switched protocols ({@link Group.move}).
   */
  readonly engine?: EngineName | undefined;
  /** The size limit that this member proposes for the state: see {@link Group.quotaBytes}. */
  readonly quotaBytes?: number | undefined;
  /** The limit that this member proposes for the in-memory part of the state: see {@link Group.memoryQuotaBytes}. */
  readonly memoryQuotaBytes?: number | undefined;
  readonly log?: LogSettings;
  readonly replica?: Partial<ReplicaConfig>;
}

/**
 * Something that happened on a node: an event from a group's protocol, such as an election, or the node becoming `slow`
 * or `well` again. `note` has further fields that depend on its type.
 */
export interface NodeEvent {
  /** The group that the event concerns, or "" if it concerns the whole node. */
  readonly group: string;
  readonly note: { readonly type: string };
}

/** The group that a node opens value files for, and where those files report their troubles. */
interface ValuesOwner {
  readonly group: number;
  readonly logger: Log;
  readonly onFailure: (error: unknown) => void;
}

/** The parts of a node that its groups use. */
export interface Dependencies {
  readonly self: NodeId;
  /** Opens the files for a group's large values. Without it, they stay in memory. */
  readonly valuesOf?: ((owner: ValuesOwner) => ValueDisk & { close(): Promise<void> }) | undefined;
  /**
   * Saves the entries that a group has dropped from its log, and returns where they were saved. Without it, the drop is
   * only logged.
   */
  readonly keepDropped?: ((group: number, dropped: Dropped) => string) | undefined;
  readonly log: SharedLog;
  readonly transport: SharedTransport;
  readonly turn: Pick<Turn, "whenDrained" | "atEnd">;
  readonly clock: TimeSource;
  readonly metrics: { noted(group: string, type: string): void };
  readonly logger: { child(facts: { group: string }): Log };
  readonly onEvent: (event: NodeEvent) => void;
  /** Called when the group's membership has changed. */
  readonly onMembers: (committed: boolean) => void;
  readonly onFatal: (error: unknown) => void;
}

/**
 * Types of events that are logged at most once a minute. Some of them could be triggered by every message from a peer,
 * and others repeat for as long as there is no quorum.
 */
const PER_MESSAGE: ReadonlySet<string> = new Set(["batchRejected", "campaigning", "engineDiffers", "quorumsDiffer"]);

type Dropped = Extract<VirtualLogNote, { type: "dropped" }>;

type GroupVocabulary<Result> = ReplicaVocabulary<VirtualLogVocabulary, Result>;

/** Creates the process of a group, and its interface for services. */
export function hostGroup<Result>(
  options: GroupOptions<Result>,
  node: Dependencies,
): { readonly group: Group<Result>; readonly hosted: HostedProcess<GroupVocabulary<Result>> } {
  const { id, name, machine, engine = "raft" } = options;
  const log = virtualLog(engine, { voters: [] }, options.log ?? {});
  // A member counts as absent only when it has been silent for long enough to lose its leadership, too.
  const readinessTicks = 1 + Math.max(2, Math.ceil((2 * (options.log?.electionMs ?? 0)) / REPLICA_DEFAULTS.retryMs));
  const config = { ...REPLICA_DEFAULTS, readinessTicks, ...options.replica };
  const { quotaBytes = 0, memoryQuotaBytes = 0 } = options;
  const replica = new NodeReplica(log, machine, config, { quotaBytes, memoryQuotaBytes });
  const logger = node.logger.child({ group: name });
  const files = node.valuesOf?.({ group: id, logger, onFailure: node.onFatal });
  if (files !== undefined) replica.execution.attach(files);
  const onError = (error: unknown): void => {
    logger.error({ err: error }, "a call or a listener failed");
  };
  const repeated = new PeerWarnings((_type, text, fields) => logger.info(fields ?? {}, text));
  const onFault = (isPermanent: boolean): void => {
    const { fault: reason } = group;
    group.emit({ type: "fault", reason, isPermanent });
    if (isPermanent) node.onFatal(new HostError({ code: "halted", group: name, reason }));
    else if (reason === "") logger.info("serves clients again");
    else if (reason.startsWith(NEW_DISK)) logger.info(`serves no client yet: ${reason}`);
    else logger.error(`serves no client: ${reason}`);
  };
  const routing = new DiskRouting(node.transport, () => log.configuration);
  const hosted = new HostedProcess<GroupVocabulary<Result>>({
    self: node.self,
    group: id,
    name,
    process: replica,
    files,
    messages: replicaMessageCodec(virtualLogMessageCodec(engines)),
    records: groupRecordCodec,
    placeholderOf: replicaPlaceholder<VirtualLogVocabulary>(virtualLogPlaceholder),
    // The commit index on disk is only a lower bound (replica-S26).
    isHint: ({ type }) => type === "committed",
    log: node.log,
    transport: routing,
    routing,
    // Choose the first candidate by the group's id, so that the leaders of new groups are spread over the members.
    beginWith: ({ initial, isResumed, continuation }) => {
      if (continuation !== undefined) replica.continueAs(continuation);
      if (initial !== undefined) log.beginWith(initial, initial.voters[(id - 1) % initial.voters.length], isResumed);
    },
    turn: node.turn,
    onOutput: (output: ReplicaOutput) => {
      if (output.type === "configuration") node.onMembers(output.committed);
      if (output.type === "fault") onFault(output.isPermanent);
      else group.emit(output);
    },
    onNote: (note) => {
      const noted = note.type === "log" ? note.note : note;
      node.metrics.noted(name, noted.type);
      if (isDropped(noted)) return reportDropped(id, noted, node, logger);
      const event = withNames(noted);
      node.onEvent({ group: name, note: event });
      const text = logMessageOf(event) ?? event.type;
      if (PER_MESSAGE.has(event.type)) repeated.warn(event.type, text, event);
      else if (isWarning(event)) logger.warn(event, text);
      else if (event.type === "valueUnavailable") logger.error(event, text);
      else logger.info(event, text);
    },
    onError,
    onFatal: node.onFatal,
    stopped: { type: "rejected", reason: "stopped", leader: undefined, definite: false },
  });
  const group = new Group(id, name, hosted.driver, replica, log, onError, node.clock);
  return { group, hosted };
}

function isDropped(note: { readonly type: string }): note is Dropped {
  return note.type === "dropped" && "isCertain" in note;
}

function reportDropped(group: number, dropped: Dropped, node: Dependencies, logger: Log): void {
  const { index: from, entries, isCertain } = dropped;
  const to = from + entries.length - 1;
  let place = "";
  try {
    if (node.keepDropped) place = `. They are kept in ${node.keepDropped(group, dropped)}`;
  } catch (error) {
    logger.error({ err: error }, "cannot keep the dropped entries");
  }
  const what = `the entries ${from} to ${to}, which this member had on its disk before its restart`;
  const text = `${what}. No client was told that they succeeded, unless a disk of another member was rolled back${place}`;
  if (isCertain) logger.warn({ from, to }, `the leader has replaced ${text}`);
  else logger.info({ from, to }, `a snapshot has replaced, and may not contain, ${text}`);
}
