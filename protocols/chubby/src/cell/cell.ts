/**
 * The replicated state machine of a Chubby _cell_ (Burrows, "The Chubby lock service for loosely-coupled distributed
 * systems", OSDI 2006). It holds small files, each of which is also a lock, and the sessions and handles through which
 * clients use them.
 *
 * The cell measures no time. The master (`../master/master.ts`) decides when a session has expired and when a
 * lock-delay has passed, and proposes commands that say so. Every command carries its master's epoch, so a command from
 * an earlier master has no effect, however late it arrives.
 */

import {
  type Applied,
  fencedToken,
  RowSnapshotSink,
  RowSnapshotSource,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
} from "@quorate/consensus";
import { type Codec, crc32c, decode, decodes, encode, MalformedInput, unreachable } from "@quorate/kernel";

import { isAllowed } from "./access.ts";
import { type CellOp, commandCodec, type HandleOp, type OpenOp } from "./commands.ts";
import { Events } from "./events.ts";
import { Files } from "./files.ts";
import { Handles } from "./handles.ts";
import { CellReader, CellRows } from "./snapshot-format.ts";
import { acquire, delay, grant, isCurrent, release } from "./locks.ts";
import { isPath, parentOf, ROOT } from "./paths.ts";
import { type FileNode, type Handle, type Right, type SessionRecord } from "./records.ts";
import { type CellResult, DONE, type Refused, refused, resultCodec } from "./results.ts";

/** Maximum size of a file in bytes. */
export const FILE_BYTES = 262_144;
const MAX_FILES = 1_000_000;
const MAX_SESSIONS = 200_000;
/** Maximum number of open handles per session. */
const MAX_HANDLES = 10_000;
/** Approximate memory of a session, here and in the master. */
const SESSION_BYTES = 1000;

const NO_CONTENTS = new Uint8Array(0);

export class Cell implements StateMachine<CellResult> {
  readonly results: Codec<CellResult> = resultCodec;
  /** Number of the last applied command. Instance and generation numbers are all taken from this counter. */
  revision = 0;
  /** The current master's epoch, which grows by one with each new master. */
  epoch = 0;
  files: Files = new Files();
  handles: Handles = new Handles();
  sessions: Map<string, SessionRecord> = new Map();
  readonly events: Events = new Events();
  /** The sum of all sessions' retry counters, modulo 2^32. It is part of the checksum that replicas compare. */
  private retries = 0;

  /** An upper estimate of the cell's memory use, for the quota. */
  get memoryBytes(): number {
    return this.files.bytes + this.handles.bytes + this.sessions.size * SESSION_BYTES;
  }

  versionOf(command: Uint8Array): number | undefined {
    return decodes(commandCodec, command) ? 1 : undefined;
  }

  fenceCommand(floor: number): Uint8Array {
    return encode(commandCodec, { epoch: 0, op: { type: "fence", floor } });
  }

  apply(command: Uint8Array, _at?: Applied): CellResult {
    this.revision++;
    try {
      const { epoch, op } = decode(commandCodec, command);
      if (op.type === "lead") return { type: "leading", epoch: ++this.epoch };
      if (op.type === "fence") return this.fence(op.floor);
      if (!this.isCurrentMaster(epoch)) {
        return refused("staleEpoch", "another master has taken over");
      }
      return this.execute(op);
    } catch (error) {
      if (!(error instanceof MalformedInput)) throw error;
      return refused("badRequest", "the command is malformed");
    }
  }

  protected isCurrentMaster(epoch: number): boolean {
    return epoch === this.epoch;
  }

  /**
   * Continues above every generation and epoch that the former cell can have reached. A client would ignore a master
   * with a lower epoch than it has seen.
   *
   * All sessions end as if their clients were lost, because their locks, handles and cached files may differ from what
   * the older data says about them.
   */
  private fence(floor: number): CellResult {
    this.revision = fencedToken(this.revision, floor);
    this.epoch = fencedToken(this.epoch, floor);
    return this.end([...this.sessions.keys()].toSorted(), true);
  }

  private execute(op: Exclude<CellOp, { type: "lead" | "fence" }>): CellResult {
    switch (op.type) {
      case "begin":
        return this.begin(op.session);
      case "end":
        return this.end(op.sessions, op.isAbnormal);
      case "open":
        return this.open(op);
      case "close":
        return this.close(op.session, op.handle);
      case "elapse": {
        const node = this.files.delayed.get(op.path);
        if (node?.lockGeneration !== op.generation) return DONE;
        this.files.put({ ...node, lockDelayMs: 0 });
        grant(this, op.path);
        this.reap(op.path);
        return DONE;
      }
      case "break":
        return this.breakLock(op.path);
      default:
        return this.change(op);
    }
  }

  // Sessions.

  private begin(session: string): CellResult {
    if (this.sessions.size >= MAX_SESSIONS) return refused("quota", "there are too many sessions");
    this.sessions.set(session, { session, number: this.revision });
    return DONE;
  }

  private end(sessions: readonly string[], isAbnormal: boolean): CellResult {
    for (const session of sessions) {
      this.countRetries(-(this.sessions.get(session)?.retries ?? 0));
      if (!this.sessions.delete(session)) continue;
      const handles = this.handles.ofSession(session);
      // First take the session's waiting handles out of the lock queues. Otherwise one of them could be granted a lock
      // that the next loop releases.
      for (const each of handles) if (each.lock === "waiting") release(this, each);
      for (const { number } of handles) this.drop(this.handles.get(session, number)!, isAbnormal);
      // Delete unused ephemeral files in reverse order of their paths, so that files go before the directories that
      // contain them.
      const paths = new Set(handles.map(({ path }) => path));
      for (const path of [...paths].toSorted().toReversed()) this.reap(path);
      this.events.ended(session);
    }
    return DONE;
  }

  private countRetries(more: number): void {
    this.retries = (this.retries + (more | 0)) >>> 0;
  }

  /**
   * Closes a handle and releases its lock. If the session has expired (`isAbnormal`), the lock-delay starts first, so
   * that no waiting client gets the lock too early.
   */
  private drop(handle: Handle, isAbnormal: boolean): void {
    if (isAbnormal && handle.instance !== 0) delay(this, handle);
    release(this, handle);
    this.handles.delete(handle);
  }

  // Handles.

  private open(op: OpenOp): CellResult {
    const { session, handle: number, path, rights, create, principals, retries = 0 } = op;
    const record = this.sessions.get(session);
    if (record === undefined) return expired();
    const highest = record.retries ?? 0;
    if (retries < highest) return refused("staleRequest", `"retries" must be at least ${highest}`);
    if (retries > highest) this.sessions.set(session, { ...record, retries });
    this.countRetries(retries - highest);
    const same = this.handles.get(session, number);
    if (same !== undefined) {
      // The handle exists already. If this is a retry of the same request, return the same result.
      if (same.result.type === "opened" && same.path === path) return same.result;
      return refused("badRequest", `handle ${number} is already open`);
    }
    if (!isPath(path)) return refused("badRequest", `${path} is not a path such as /a/b`);
    if (this.handles.countOf(session) >= MAX_HANDLES) {
      return refused("quota", `a session can have at most ${MAX_HANDLES} handles`);
    }
    const found = this.files.get(path);
    if (found === undefined && create === "never") return refused("notFound", `${path} does not exist`);
    if (found !== undefined && create === "must") return refused("exists", `${path} exists`);
    const node = found ?? this.create(op);
    if ("type" in node) return node;
    const missing = rights.find((right) => !isAllowed(this.files, node, right, principals));
    if (missing !== undefined && found !== undefined) return forbidden(missing, path);
    const { instance } = node;
    const result = { type: "opened", isCreated: found === undefined, instance } as const;
    const { interests, lockDelayMs } = op;
    this.handles.put({
      session,
      number,
      path,
      instance,
      rights,
      interests,
      lockDelayMs,
      lock: "none",
      mode: "exclusive",
      since: 0,
      sequencer: "",
      sequence: 0,
      result,
    });
    return result;
  }

  /** Creates a file and the missing directories above it. */
  private create(op: OpenOp): FileNode | Refused {
    const { path, isDirectory, isEphemeral, contents, principals } = op;
    if (isDirectory && contents.length > 0) return refused("badRequest", "a directory cannot have contents");
    if (contents.length > FILE_BYTES) return tooLarge();
    if (this.files.size >= MAX_FILES) return refused("quota", "the cell has too many files");
    const missing: string[] = [];
    let directory = parentOf(path);
    for (; !this.files.get(directory); directory = parentOf(directory)) missing.unshift(directory);
    const above = this.files.get(directory)!;
    if (!above.isDirectory) return refused("badRequest", `${directory} is a file`);
    if (!isAllowed(this.files, above, "write", principals)) return forbidden("write", directory);
    const common = { isDirectory: true, isEphemeral: false, contents: NO_CONTENTS, acl: above.acl };
    for (const each of missing) this.add({ ...common, path: each });
    const acl = op.acl ?? above.acl;
    return this.add({ path, isDirectory, isEphemeral, contents: contents.slice(), acl });
  }

  private add(about: Pick<FileNode, "path" | "isDirectory" | "isEphemeral" | "contents" | "acl">): FileNode {
    const { revision } = this;
    const node: FileNode = {
      ...about,
      instance: revision,
      contentGeneration: revision,
      lockGeneration: 0,
      aclGeneration: revision,
      checksum: crc32c(about.contents),
      lockDelayMs: 0,
    };
    this.files.put(node);
    this.events.tellAll(this.handles, parentOf(node.path), "childAdded", node.path);
    return node;
  }

  private close(session: string, number: number): CellResult {
    const handle = this.handles.get(session, number);
    // The handle is already closed if this request is a retry.
    if (handle === undefined) return DONE;
    this.drop(handle, false);
    this.reap(handle.path);
    return DONE;
  }

  /**
   * Deletes an ephemeral file once no handle has it open. Then deletes its directory too, if that is ephemeral and
   * empty.
   *
   * A file whose lock is in its lock-delay is kept until the delay has passed. A client could otherwise create the file
   * again and take its lock at once.
   */
  private reap(path: string): void {
    const node = this.files.get(path);
    if (node?.isEphemeral !== true || node.lockDelayMs > 0) return;
    if (this.handles.isOpen(path) || !this.files.isEmpty(path)) return;
    this.remove(path);
    this.reap(parentOf(path));
  }

  private remove(path: string): void {
    this.events.tellAll(this.handles, path, "handleInvalid");
    for (const handle of this.handles.at(path)) {
      this.handles.put({ ...handle, instance: 0, lock: "none" });
      if (handle.lock === "waiting") this.events.settled(handle);
    }
    this.files.delete(path);
    this.events.tellAll(this.handles, parentOf(path), "childRemoved", path);
  }

  // Changes through a handle.

  private change(op: HandleOp): CellResult {
    const { session, handle: number, sequence } = op;
    if (!this.sessions.has(session)) return expired();
    const handle = this.handles.get(session, number);
    if (handle === undefined) return refused("invalidHandle", `handle ${number} is not open`);
    if (sequence === handle.sequence) return handle.result;
    if (sequence < handle.sequence) return refused("badRequest", `change ${sequence} is outdated`);
    const result = this.perform(handle, op);
    const after = this.handles.get(session, number)!;
    this.handles.put({ ...after, sequence, result });
    return result;
  }

  private perform(handle: Handle, op: HandleOp): CellResult {
    const { path, sequencer, rights } = handle;
    const node = this.files.get(path);
    if (node?.instance !== handle.instance) return refused("invalidHandle", `${path} was deleted`);
    if (op.type === "release") return release(this, handle);
    if (sequencer !== "" && !isCurrent(this, sequencer)) {
      return refused("staleSequencer", `${sequencer} is no longer valid`);
    }
    const right = op.type === "setAcl" ? "change" : "write";
    if (!rights.includes(right)) return refused("permission", `the handle was not opened with the right "${right}"`);
    switch (op.type) {
      case "set":
        return this.write(node, op.contents, op.generation);
      case "setAcl": {
        if (isOutdated(op.generation, node.aclGeneration)) return outdated(path);
        this.files.put({ ...node, acl: op.acl, aclGeneration: this.revision });
        // The watchers of directories must hear of this, because a mirror has to remove its copy of a restricted file.
        if (node.isDirectory) this.events.tellAll(this.handles, path, "contents");
        if (path !== ROOT) this.events.tellAll(this.handles, parentOf(path), "childChanged", path);
        return { type: "written", generation: this.revision };
      }
      case "delete":
        if (path === ROOT) return refused("badRequest", "the root cannot be deleted");
        if (!this.files.isEmpty(path)) return refused("notEmpty", `${path} is not empty`);
        // Refuse to delete a file whose lock is held or in its lock-delay. Another client could otherwise create the
        // file again and take its lock.
        if (this.isLocked(path)) {
          return refused("busy", `the lock of ${path} is held: release or break it first`);
        }
        if (node.lockDelayMs > 0) {
          return refused("busy", `the holder of the lock on ${path} was lost: wait until its lock-delay has passed`);
        }
        this.remove(path);
        this.reap(parentOf(path));
        return DONE;
      case "acquire":
        return acquire(this, handle, op.mode, op.isPatient);
      case "setSequencer":
        if (!isCurrent(this, op.sequencer)) {
          return refused("staleSequencer", `${op.sequencer} is not valid`);
        }
        this.handles.put({ ...handle, sequencer: op.sequencer });
        return DONE;
      default:
        return unreachable(op);
    }
  }

  protected isLocked(path: string): boolean {
    return this.handles.firstHolder(path) !== undefined;
  }

  private write(node: FileNode, contents: Uint8Array, generation: number | undefined): CellResult {
    const { path, isDirectory, contentGeneration } = node;
    if (isDirectory) return refused("badRequest", `${path} is a directory`);
    if (contents.length > FILE_BYTES) return tooLarge();
    if (isOutdated(generation, contentGeneration)) return outdated(path);
    const checksum = crc32c(contents);
    // Copy the contents, because they are a view into a larger buffer.
    this.files.put({ ...node, contents: contents.slice(), checksum, contentGeneration: this.revision });
    this.events.tellAll(this.handles, path, "contents");
    this.events.tellAll(this.handles, parentOf(path), "childChanged", path);
    return { type: "written", generation: this.revision };
  }

  private breakLock(path: string): CellResult {
    const holders = this.handles.holdersOf(path);
    if (holders.length === 0) return refused("notFound", `the lock of ${path} is not held`);
    this.events.tell(holders, "lockLost", path);
    const result = refused("lockLost", `the lock of ${path} was broken`);
    for (const holder of holders) {
      // Apply the lock-delay as if the holder's session had expired. The holder may keep acting until it learns that
      // its lock was broken.
      delay(this, holder);
      this.handles.put({ ...holder, lock: "none", result });
    }
    grant(this, path);
    return DONE;
  }

  // Snapshots.

  snapshot(): SnapshotSource {
    const { revision, epoch, files, sessions, handles } = this;
    const rows = { files: files.all(), sessions: [...sessions.values()], handles: handles.values() };
    return new RowSnapshotSource(new CellRows({ header: { revision, epoch }, ...rows }));
  }

  receive(): SnapshotSink {
    return new RowSnapshotSink(new CellReader());
  }

  install(state: SnapshotSink): void {
    // The cast is safe because `receive` created this sink.
    const { header, files, sessions, handles } = (state as RowSnapshotSink<CellReader>).rows;
    this.revision = header.revision;
    this.epoch = header.epoch;
    this.files = new Files();
    this.handles = new Handles();
    this.sessions = new Map(sessions.map((each) => [each.session, each]));
    this.retries = 0;
    for (const { retries = 0 } of sessions) this.countRetries(retries);
    this.events.ignore();
    for (const node of files) this.files.put(node);
    // Insert the handles in the order in which they began to wait, which restores each lock's queue.
    for (const handle of handles.toSorted((a, b) => a.since - b.since)) this.handles.put(handle);
  }

  digest(): number {
    const { revision, epoch, files, handles, sessions, retries } = this;
    return revision + epoch + files.checksum + handles.checksum + sessions.size + retries;
  }
}

function expired(): CellResult {
  return refused("expired", "the session has ended");
}

export function forbidden(right: Right, path: string): Refused {
  return refused("permission", `the ACL of ${path} does not grant the right "${right}"`);
}

function tooLarge(): Refused {
  return refused("quota", `a file can have at most ${FILE_BYTES} bytes`);
}

function isOutdated(wanted: number | undefined, actual: number): boolean {
  return wanted !== undefined && wanted !== actual;
}

function outdated(path: string): CellResult {
  return refused("staleGeneration", `${path} has changed since the given generation: read it again`);
}
