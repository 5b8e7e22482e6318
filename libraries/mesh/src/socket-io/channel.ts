/**
 * Connects one Socket.IO server with those of the other instances. It carries the messages of all its namespaces, and
 * collects the answers to requests.
 *
 * The servers are listed in a presence, because a member of the mesh need not run Socket.IO. A request goes to all of
 * them, and one that lacks the namespace says so. A list for each namespace would always be a little out of date,
 * because a dynamic namespace appears at the moment when a client asks for it.
 */

import { startTimer } from "@quorate/calls";

import type { MeshPresence } from "../data-types.ts";
import type { Mesh } from "../mesh.ts";
import { Wire } from "./wire.ts";

/** Sends one of the answers to a request. `isForClients` is as in {@link Wire.encode}. */
export type Reply = (answer: unknown, isForClients?: boolean) => void;

/** Handles another server's messages for one namespace. If it throws or rejects, the mesh logs the error. */
export interface Receiver<Message> {
  /** False once the application has given its server another adapter. Socket.IO does not close the former one. */
  readonly isInUse: boolean;
  onMessage(message: Message, reply: Reply): unknown;
}

export interface Answers {
  /** Called with each answer. Returns whether that server has now answered enough. */
  onAnswer(answer: unknown): boolean;
  /** Called when a server lacks the namespace, or has gone before it had answered enough. */
  onAbsent?(): void;
  /**
   * Called once, with the number of servers that have not answered in time. Without it, answers count until the
   * timeout.
   */
  onEnd?(missing: number): void;
}

/** What a server publishes to all others. A request names the `address` of the member that waits for its answers. */
type Notice<Message> =
  | {
      readonly type: "message";
      readonly namespace: string;
      readonly message: Message;
      readonly request?: { readonly number: number; readonly address: string };
    }
  | { readonly type: "opened"; readonly address: string }
  | { readonly type: "closed" };

type Response =
  | { readonly type: "answer"; readonly number: number; readonly answer: unknown }
  | { readonly type: "absent"; readonly number: number };

interface Request extends Answers {
  /**
   * The servers whose answers count. These were listed at the time of the request, and are not absent. Socket.IO
   * expects exactly one count or `onAbsent` call for each.
   */
  readonly asked: Set<string>;
  readonly waiting: Set<string>;
  readonly timer: NodeJS.Timeout | undefined;
  /** Lets the mesh close. Only requests with `onEnd` delay that, because the others always last until their timeout. */
  readonly finish: (() => void) | undefined;
}

/**
 * In a large mesh, the presence lists a new server only once gossip has announced its member. It gets this long for
 * that.
 */
const GOSSIP_MS = 5000;

export class Channel<Message> {
  readonly mesh: Mesh;
  /** The adapter of each namespace that this server has, by the namespace's name. */
  readonly receivers: Map<string, Receiver<Message>> = new Map();
  private readonly topic: string;
  /** The open servers, each with its member's address as its value. */
  private readonly servers: MeshPresence;
  /** The servers that have said that they are open, and that the presence has not listed yet. */
  private readonly newcomers = new Map<string, { readonly address: string; readonly untilMs: number }>();
  /** Notices and responses travel separately, so the parts of one can arrive between those of the other. */
  private readonly notices = new Wire();
  private readonly responses = new Wire(this.notices.id);
  private readonly requests = new Map<number, Request>();
  private lastRequest = 0;
  private isOpen = true;
  /** Ends the subscriptions. They last while the server is open, and while one of its requests waits. */
  private unsubscribe: (() => void) | undefined;
  private hasWarned = false;

  /** @throws MeshError `closed` */
  constructor(mesh: Mesh, key: string) {
    this.mesh = mesh;
    this.topic = `${key}#`;
    this.servers = mesh.reservedPresence(key);
    this.subscribe();
    this.servers.track(this.notices.id, mesh.address);
    this.announce({ type: "opened", address: mesh.address });
  }

  /** The ids of the other servers that a request would reach. */
  get others(): readonly string[] {
    return this.mesh.isClosed ? [] : [...this.listed().keys()].filter((id) => id !== this.notices.id);
  }

  /** Sends a message that needs no answer to the other servers. */
  send(namespace: string, message: Message, isForClients: boolean = false): void {
    if (!this.warnIfClosed()) this.announce({ type: "message", namespace, message }, isForClients);
  }

  /** Sends a message, and passes the other servers' answers to `answers`. This also works after {@link close}. */
  ask(namespace: string, message: Message, timeoutMs: number, answers: Answers, isForClients: boolean = false): void {
    const [number, asked] = [++this.lastRequest, new Set(this.others)];
    const request = { number, address: this.mesh.address };
    if (!this.warnIfClosed()) this.announce({ type: "message", namespace, message, request }, isForClients);
    if (asked.size === 0) return answers.onEnd?.(0);
    this.subscribe();
    const timer = startTimer(timeoutMs, () => this.end(number))?.unref();
    const finish = answers.onEnd === undefined ? undefined : this.mesh.delayClose();
    this.requests.set(number, { ...answers, asked, waiting: new Set(asked), timer, finish });
  }

  /**
   * Tells the others to stop asking this server. Its own requests go on, because handlers make them during a shutdown.
   */
  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.servers.untrack(this.notices.id);
    // The others stop waiting at this message, and not when the presence ends, because it follows our last answers.
    if (!this.mesh.isClosed) this.announce({ type: "closed" });
    this.unsubscribeIfIdle();
  }

  private subscribe(): void {
    if (this.unsubscribe !== undefined) return;
    const { mesh } = this;
    // The casts are safe because only adapters publish to these topics, and they publish bytes.
    const ends = [
      mesh.subscribe(this.topic, (bytes) => this.onNotice(bytes as Uint8Array)),
      mesh.subscribe(responsesFor(this.notices.id), (bytes) => this.onResponse(bytes as Uint8Array)),
    ];
    const onLeave = (): void => this.onMemberLeft();
    // A member that has started alone may change its address when it meets the first other one (mesh-R16).
    const onJoin = (): void => {
      const { id } = this.notices;
      if (this.isOpen && !mesh.isClosed && this.servers.get(id)[0]?.value !== mesh.address)
        this.servers.track(id, mesh.address);
    };
    const onRefused = (address: string): void => {
      for (const [id, own] of this.requests.size === 0 ? [] : this.listed()) if (own === address) this.onGone(id);
    };
    mesh.on("join", onJoin).on("leave", onLeave).refusalListeners.add(onRefused);
    this.unsubscribe = () => {
      for (const end of ends) end();
      mesh.off("join", onJoin).off("leave", onLeave).refusalListeners.delete(onRefused);
    };
  }

  private unsubscribeIfIdle(): void {
    if (this.isOpen || this.requests.size > 0) return;
    this.unsubscribe?.();
    this.unsubscribe = undefined;
  }

  private onNotice(bytes: Uint8Array): unknown {
    const decoded = this.notices.decode(bytes);
    if (decoded === undefined) return undefined;
    // The cast is safe because only other channels publish to this topic.
    const [{ from }, notice] = [decoded, decoded.message as Notice<Message>];
    if (notice.type === "opened") {
      this.newcomers.set(from, { address: notice.address, untilMs: performance.now() + GOSSIP_MS });
    } else if (notice.type === "closed") {
      this.newcomers.delete(from);
      this.onGone(from);
    }
    if (notice.type !== "message" || !this.isOpen) return undefined;
    const { number = 0, address } = notice.request ?? {};
    const respond = (response: Response, isForClients = false): void => {
      if (address === undefined || this.warnIfClosed()) return;
      for (const part of this.partsOf(response, isForClients)) this.mesh.tell(address, responsesFor(from), part);
    };
    const receiver = this.receivers.get(notice.namespace);
    if (receiver?.isInUse !== true) return respond({ type: "absent", number });
    return receiver.onMessage(notice.message, (answer, isForClients) =>
      respond({ type: "answer", number, answer }, isForClients),
    );
  }

  private onResponse(bytes: Uint8Array): void {
    const decoded = this.responses.decode(bytes);
    if (decoded === undefined) return;
    // The cast is safe because only other channels publish to this topic.
    const [{ from }, response] = [decoded, decoded.message as Response];
    const request = this.requests.get(response.number);
    if (request?.asked.has(from) !== true) return;
    if (response.type === "absent") this.markAbsent(response.number, from);
    else if (request.onAnswer(response.answer)) this.release(response.number, from);
  }

  /** Stops waiting for the servers whose member has left or failed. */
  private onMemberLeft(): void {
    const listed = this.listed();
    for (const wire of [this.notices, this.responses]) wire.forget((id) => listed.has(id));
    for (const { waiting } of this.requests.values()) for (const id of waiting) if (!listed.has(id)) this.onGone(id);
  }

  private onGone(id: string): void {
    for (const number of this.requests.keys()) this.markAbsent(number, id);
  }

  /** Stops waiting for a server that will not answer. */
  private markAbsent(number: number, id: string): void {
    const request = this.requests.get(number);
    if (request?.waiting.has(id) !== true) return;
    request.asked.delete(id);
    request.onAbsent?.();
    this.release(number, id);
  }

  private release(number: number, id: string): void {
    const request = this.requests.get(number);
    request?.waiting.delete(id);
    if (request?.waiting.size === 0 && request.onEnd !== undefined) this.end(number);
  }

  private end(number: number): void {
    const request = this.requests.get(number)!;
    this.requests.delete(number);
    clearTimeout(request.timer);
    request.finish?.();
    this.unsubscribeIfIdle();
    request.onEnd?.(request.waiting.size);
  }

  /** Returns the address of each open server's member, by the server's id. */
  private listed(): ReadonlyMap<string, unknown> {
    const listed = new Map<string, unknown>(this.servers.list.map(({ key, value }) => [key, value]));
    for (const [id, { address, untilMs }] of this.newcomers) {
      if (listed.has(id) || untilMs < performance.now()) this.newcomers.delete(id);
      else listed.set(id, address);
    }
    return listed;
  }

  private announce(notice: Notice<Message>, isForClients = false): void {
    for (const part of this.notices.encode(notice, isForClients)) this.mesh.publish(this.topic, part);
  }

  /** A client chooses what its acknowledgement contains, so one that cannot be encoded must not end the process. */
  private partsOf(response: Response, isForClients: boolean): readonly Uint8Array[] {
    try {
      return this.responses.encode(response, isForClients);
    } catch (error) {
      if (!isForClients) throw error;
      this.mesh.warn({ reason: "missed", message: `a client's acknowledgement was dropped: ${String(error)}` });
      return [];
    }
  }

  /** A closed mesh causes only a warning, because an exception in a handler of `disconnect` would end the process. */
  private warnIfClosed(): boolean {
    if (!this.mesh.isClosed) return false;
    const message = "the mesh is closed, so Socket.IO reaches only this instance; close Socket.IO first";
    if (!this.hasWarned) this.mesh.warn({ reason: "alone", message });
    this.hasWarned = true;
    return true;
  }
}

function responsesFor(id: string): string {
  return `socket.io answers#${id}`;
}
