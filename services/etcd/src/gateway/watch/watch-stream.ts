/**
 * One stream of the Watch service. It carries many watchers, which the client creates and cancels. The events of one
 * revision stay together.
 *
 * While the client does not read, its watchers are paused, and its further requests are not handled.
 */

import { ValueLost } from "@quorate/consensus";
import { type ServerCall, Status } from "@quorate/grpc";
import type { SharedBudget } from "@quorate/net";

import { type Events } from "../../state/changes.ts";
import { FAILURES } from "../../state/errors.ts";
import { type EtcdStore } from "../../state/store.ts";
import { binaryOf, NO_END } from "../../wire/binary.ts";
import { METHODS, type WatchCreateRequest, type WatchResponse } from "../../wire/methods.ts";
import { type Callers } from "../auth/callers.ts";
import { StreamUser } from "../auth/stream-user.ts";
import { CODE_NAMES } from "../metrics/call-counts.ts";
import { type Headers } from "../headers.ts";
import { type StreamHandler } from "../leader-gate.ts";
import type { Responder } from "../responder.ts";
import { type Watcher, type WatchTarget } from "./watcher-group.ts";
import { sendEvents, sendInSteps } from "./watch-events.ts";
import { type WatchHub } from "./watch-hub.ts";

export interface WatchStreamOptions {
  readonly store: EtcdStore;
  readonly callers: Callers;
  readonly hub: WatchHub;
  readonly headers: Headers;
  readonly responder: Responder;
  /** The heap budget that the watchers of all streams share. */
  readonly heap: SharedBudget;
  /** Size in bytes at which responses are split, for clients that requested it. */
  readonly fragmentBytes: number;
  /** Called with errors during delivery. They end the stream, since it has lost events. */
  readonly onError: (error: unknown) => void;
}

/** The callbacks through which a watch stream notifies the Watch service. */
export interface StreamOwner {
  /**
   * Called when a progress request cannot be answered yet. The service must make the stream answer it once all of the
   * stream's watchers are up to date.
   */
  onProgressWanted(stream: WatchStream): void;
  onClosed(stream: WatchStream): void;
}

/** Unsent bytes above which a stream receives no new events. */
const UNSENT_BYTES = 1 << 20;
/** Approximate size of a watcher in the heap, without its keys. */
const WATCHER_BYTES = 800;
const FILTER_NO_PUT = 0;
const FILTER_NO_DELETE = 1;

const DUPLICATE_ID = "mvcc: duplicate watch ID provided on the WatchStream";
const EMPTY_RANGE = "mvcc: watcher range is empty";
const TOO_MANY = "etcdserver: too many watchers for the heap of this member";

/** A watcher and the stream it belongs to. */
class StreamWatcher implements Watcher {
  readonly id: number;
  readonly target: WatchTarget;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  next: number;
  /** Whether the watcher has received no event since the last round of progress notifications. */
  quiet = true;
  private readonly stream: WatchStream;

  constructor(stream: WatchStream, id: number, request: WatchCreateRequest, next: number) {
    this.stream = stream;
    this.id = id;
    this.fragment = request.fragment;
    this.progressNotify = request.progressNotify;
    this.next = next;
    this.target = {
      key: keyOf(request),
      rangeEnd: binaryOf(request.rangeEnd),
      prevKv: request.prevKv,
      hidePuts: request.filters.includes(FILTER_NO_PUT),
      hideDeletes: request.filters.includes(FILTER_NO_DELETE),
    };
  }

  get ready(): boolean {
    return this.stream.hasRoom;
  }

  deliver(events: Events, revision: number): void {
    this.quiet = false;
    this.stream.deliver(this, events, revision);
  }

  lost(compactRevision: number): void {
    this.stream.lost(this, compactRevision);
  }
}

export class WatchStream implements StreamHandler {
  private readonly call: ServerCall;
  private readonly options: WatchStreamOptions;
  private readonly owner: StreamOwner;
  private readonly user: StreamUser;
  private readonly watchers = new Map<number, StreamWatcher>();
  private heldBytes = 0;
  /**
   * The next watch id to try when the client does not choose one. Lower ids have been assigned already, by us or by the
   * client.
   */
  private nextId = 0;
  /**
   * While a large list of events is being sent in parts, other responses wait here. At all other times this is
   * undefined.
   */
  private queued: Uint8Array[] | undefined;
  private closed = false;

  constructor(call: ServerCall, options: WatchStreamOptions, owner: StreamOwner) {
    this.call = call;
    this.options = options;
    this.owner = owner;
    this.user = new StreamUser(call, options.callers, options.store);
    call.onCancel = () => this.close();
    call.onDrain = () => this.resume();
    call.sendHeaders();
  }

  get hasRoom(): boolean {
    return this.queued === undefined && this.call.writableBytes() < UNSENT_BYTES;
  }

  onMessage(message: Buffer): void {
    try {
      this.onRequest(message);
    } catch (error) {
      // The exception will end the call, so remove the stream's watchers now.
      this.close();
      throw error;
    }
    if (!this.hasRoom) this.call.hold();
  }

  /** The client can still receive events after it has ended its half of the stream. */
  onEnd(): void {}

  end(message: string): void {
    this.call.finish(Status.unavailable, message);
    this.close();
  }

  private onRequest(message: Buffer): void {
    const { requestUnion: request } = METHODS.watch.request.decode(message);
    switch (request?.type) {
      case "createRequest":
        return this.create(request.value);
      case "cancelRequest":
        return this.cancel(request.value.watchId);
      case "progressRequest":
        if (!this.answerProgress()) this.owner.onProgressWanted(this);
        return;
      case undefined:
    }
  }

  private create(request: WatchCreateRequest): void {
    const { store, hub, heap } = this.options;
    if (request.startRevision < 0) return this.refuse(FAILURES.compacted.message);
    const end = binaryOf(request.rangeEnd);
    const denial = this.denialOf({ key: keyOf(request), rangeEnd: end });
    if (denial !== undefined) return this.refuse(denial);
    if (end !== "" && end !== NO_END && keyOf(request) >= end) return this.refuse(EMPTY_RANGE);
    if (this.watchers.has(request.watchId) && request.watchId !== 0) {
      return this.refuse(DUPLICATE_ID);
    }
    const bytes = heapBytesOf({ key: keyOf(request), rangeEnd: end });
    if (!heap.take(bytes, this.heldBytes)) return this.refuse(TOO_MANY);
    this.heldBytes += bytes;
    const id = request.watchId === 0 ? this.freeId() : request.watchId;
    const next = request.startRevision === 0 ? store.revision + 1 : request.startRevision;
    const watcher = new StreamWatcher(this, id, request, next);
    this.watchers.set(id, watcher);
    // If its connection breaks, the npm client etcd3 resumes the watch after the revision in this confirmation. So that
    // it misses nothing, report a revision that precedes all events still to be sent. Revision 1 never has events, so
    // it is a safe minimum.
    const header = this.options.headers.at(Math.min(store.revision, Math.max(1, next - 1)));
    this.send({ header, watchId: id, created: true });
    hub.add(watcher);
  }

  private refuse(cancelReason: string): void {
    this.send({ watchId: -1, created: true, canceled: true, cancelReason });
  }

  /**
   * Returns why the user may not read a watcher's keys, worded as etcd's clients expect, or undefined if the user may.
   */
  private denialOf({ key, rangeEnd }: Pick<WatchTarget, "key" | "rangeEnd">): string | undefined {
    const denial = this.user.denialOf((access) => access.read(key, rangeEnd));
    return denial && `rpc error: code = ${CODE_NAMES[denial.code]} desc = ${denial.message}`;
  }

  private freeId(): number {
    while (this.watchers.has(this.nextId)) this.nextId++;
    return this.nextId++;
  }

  private cancel(id: number): void {
    const watcher = this.watchers.get(id);
    if (watcher === undefined) return;
    this.remove(watcher);
    this.send({ watchId: id, canceled: true });
  }

  private remove(watcher: StreamWatcher): void {
    const bytes = heapBytesOf(watcher.target);
    this.heldBytes -= bytes;
    this.options.heap.give(bytes);
    this.watchers.delete(watcher.id);
    this.options.hub.remove(watcher);
  }

  lost(watcher: StreamWatcher, compactRevision: number): void {
    if (!this.watchers.has(watcher.id)) return;
    this.remove(watcher);
    this.send({ watchId: watcher.id, canceled: true, compactRevision });
  }

  deliver({ id: watchId, fragment }: StreamWatcher, events: Events, revision: number): void {
    if (this.closed) return;
    const { call } = this;
    const { headers, responder, hub } = this.options;
    hub.sentEvents += events.count;
    const fragmentBytes = fragment ? this.options.fragmentBytes : Infinity;
    const to = { call, header: headers.encodedAt(revision), watchId, fragmentBytes };
    try {
      if (events.isSmall) return sendEvents(to, events);
    } catch (error) {
      // A value that is damaged on disk is not fatal here. Nothing was sent yet, and the slower path below waits for
      // the value's repair.
      if (!(error instanceof ValueLost)) {
        this.options.onError(error);
        return this.end("etcdserver: events could not be sent");
      }
    }
    this.queued = [];
    responder.start(call, events.pin.copy(), sendInSteps(to, events), () => this.onSent());
  }

  /**
   * Called when a large list of events has been sent, or when the call has ended during it. Sends the responses that
   * were queued behind the list.
   */
  private onSent(): void {
    if (this.call.done) return this.close();
    for (const response of this.queued ?? []) this.call.send(response);
    this.queued = undefined;
    if (this.hasRoom) this.resume();
  }

  /**
   * Sends the current revision if all watchers of the stream are up to date (etcd's issue 15220).
   * Returns false if they are not.
   */
  answerProgress(): boolean {
    for (const watcher of this.watchers.values()) {
      if (!this.options.hub.hasSeenAll(watcher)) return false;
    }
    this.send({ watchId: -1 });
    return true;
  }

  /** Cancels the watchers whose keys the user may no longer read. */
  checkAccess(): void {
    for (const watcher of this.watchers.values()) {
      const cancelReason = this.denialOf(watcher.target);
      if (cancelReason === undefined) continue;
      this.remove(watcher);
      this.send({ watchId: watcher.id, canceled: true, cancelReason });
    }
  }

  /**
   * Sends the current revision to the watchers that requested progress notifications.
   * @param to - `quiet` leaves out those that have received an event since the last notifications.
   */
  notifyProgress(to: "quiet" | "all"): void {
    for (const watcher of this.watchers.values()) {
      if (!watcher.progressNotify) continue;
      const { quiet } = watcher;
      watcher.quiet = true;
      if ((quiet || to === "all") && this.hasRoom && this.options.hub.hasSeenAll(watcher)) {
        this.send({ watchId: watcher.id });
      }
    }
  }

  private resume(): void {
    this.call.release();
    for (const watcher of this.watchers.values()) this.options.hub.resume(watcher);
  }

  private send(response: Partial<WatchResponse>): void {
    const { headers, store } = this.options;
    const header = headers.at(store.revision);
    const bytes = METHODS.watch.response.toBytes(METHODS.watch.response.create({ header, ...response }));
    if (this.queued === undefined) this.call.send(bytes);
    else this.queued.push(bytes);
  }

  private close(): void {
    if (this.closed) return;
    this.closed = true;
    for (const watcher of this.watchers.values()) this.remove(watcher);
    this.owner.onClosed(this);
  }
}

/** Estimates a watcher's heap size. Its keys count twice, because the index of watched ranges holds a second copy. */
function heapBytesOf({ key, rangeEnd }: Pick<WatchTarget, "key" | "rangeEnd">): number {
  return WATCHER_BYTES + 2 * (key.length + rangeEnd.length);
}

/** Returns the key of a watch request. An empty key stands for the lowest possible key. */
function keyOf({ key }: WatchCreateRequest): string {
  return key.length === 0 ? "\0" : binaryOf(key);
}
