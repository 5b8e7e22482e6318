/**
 * Connects the adapters of one Socket.IO namespace on all instances. It carries their messages, and collects the answers
 * to a request from the instances that serve the namespace. Those are listed in a presence, because a member of the mesh
 * need not run Socket.IO, and a dynamic namespace exists only where a client has asked for it.
 */

import { createHash } from "node:crypto";

import { hasCode, startTimer } from "@quorate/calls";

import type { Mesh } from "../mesh.ts";
import { Wire } from "./wire.ts";

/** Sends one of the answers to a request. `isForClients` is as in {@link Wire.encode}. */
export type Reply = (answer: unknown, isForClients?: boolean) => void;

/** Handles another adapter's message. If it throws or rejects, the mesh logs the error. */
type Handler<Message> = (message: Message, reply: Reply) => unknown;

export interface Answers {
  /** Called with each answer. Returns whether that instance has now answered enough. */
  onAnswer(answer: unknown): boolean;
  /** Called when an instance has gone before it had answered enough. */
  onGone?(): void;
  /** Called once, with the number of instances that have not answered in time. Without it, answers count until the timeout. */
  onEnd?(missing: number): void;
}

type Envelope<Message> =
  | { readonly type: "message"; readonly message: Message; readonly request?: number }
  | { readonly type: "answer"; readonly request: number; readonly answer: unknown }
  | { readonly type: "opened" | "closed" };

interface Request extends Answers {
  readonly asked: ReadonlySet<string>;
  readonly waiting: Set<string>;
  readonly timer: NodeJS.Timeout | undefined;
}

type OpenChannel = Pick<Channel<unknown>, "onMemberLeft">;

/** The open channels of each mesh. They share one listener, because there may be thousands of namespaces. */
const channels = new WeakMap<Mesh, Set<OpenChannel>>();

export class Channel<Message> {
  private readonly mesh: Mesh;
  /** The name of the topic for all adapters of the namespace, and of their presence. */
  private readonly name: string;
  private readonly wire = new Wire();
  private readonly requests = new Map<number, Request>();
  private lastRequest = 0;
  private readonly subscriptions: readonly (() => void)[];
  private hasWarned = false;

  /** @throws MeshError `closed` */
  constructor(mesh: Mesh, key: string, namespace: string, onMessage: Handler<Message>) {
    this.mesh = mesh;
    // Clients choose the names of dynamic namespaces, so these may be too long or malformed for the mesh.
    const isPlain = /^[ -~]{0,200}$/.test(namespace);
    this.name = `${key}#${isPlain ? namespace : createHash("sha256").update(namespace, "utf16le").digest("hex")}`;
    const receive = (bytes: Uint8Array): unknown => this.receive(bytes, onMessage);
    this.subscriptions = [this.name, answersFor(this.wire.id)].map((topic) => mesh.subscribe(topic, receive));
    mesh.presence(this.name).track(this.wire.id, null);
    // A message takes the writes before it along, which might otherwise wait for the next round.
    this.publish(this.name, { type: "opened" });
    Channel.of(mesh).add(this);
  }

  /** The ids of the other adapters that serve the namespace. */
  get others(): readonly string[] {
    const { list } = this.mesh.presence(this.name);
    return list.map(({ key }) => key).filter((id) => id !== this.wire.id);
  }

  send(message: Message, isForClients: boolean = false): void {
    this.publish(this.name, { type: "message", message }, isForClients);
  }

  /** Sends a message, and passes the answers of the adapters that serve the namespace now to `answers`. */
  ask(message: Message, timeoutMs: number, answers: Answers, isForClients: boolean = false): void {
    const [request, asked] = [++this.lastRequest, new Set(this.others)];
    this.publish(this.name, { type: "message", message, request }, isForClients);
    if (asked.size === 0) return answers.onEnd?.(0);
    const timer = startTimer(timeoutMs, () => this.end(request))?.unref();
    this.requests.set(request, { ...answers, asked, waiting: new Set(asked), timer });
  }

  /** Stops waiting for the adapters whose member has left or failed. */
  onMemberLeft(): void {
    const others = new Set(this.others);
    this.wire.forget((id) => others.has(id));
    for (const { waiting } of this.requests.values()) for (const id of waiting) if (!others.has(id)) this.onGone(id);
  }

  close(): void {
    if (!Channel.of(this.mesh).delete(this)) return;
    for (const unsubscribe of this.subscriptions) unsubscribe();
    this.mesh.presence(this.name).untrack(this.wire.id);
    // The others stop waiting at this message, and not when the presence ends, because it follows our last answers.
    this.hasWarned = true;
    this.publish(this.name, { type: "closed" });
    for (const request of this.requests.keys()) this.end(request);
  }

  private static of(mesh: Mesh): Set<OpenChannel> {
    const known = channels.get(mesh);
    if (known !== undefined) return known;
    const open = new Set<OpenChannel>();
    channels.set(mesh, open);
    mesh.on("leave", () => open.forEach((channel) => channel.onMemberLeft()));
    return open;
  }

  private receive(bytes: Uint8Array, onMessage: Handler<Message>): unknown {
    const decoded = this.wire.decode(bytes);
    if (decoded === undefined) return undefined;
    // The cast is safe because only other channels publish to these topics.
    const [{ from }, envelope] = [decoded, decoded.message as Envelope<Message>];
    if (envelope.type === "message") {
      const { message, request = 0 } = envelope;
      return onMessage(message, (answer, isForClients) => {
        this.publish(answersFor(from), { type: "answer", request, answer }, isForClients);
      });
    }
    if (envelope.type === "answer") {
      const request = this.requests.get(envelope.request);
      if (request?.asked.has(from) === true && request.onAnswer(envelope.answer)) this.release(envelope.request, from);
    } else if (envelope.type === "closed") this.onGone(from);
    return undefined;
  }

  private onGone(id: string): void {
    for (const [number, request] of this.requests) {
      if (!request.waiting.has(id)) continue;
      request.onGone?.();
      this.release(number, id);
    }
  }

  /** Stops waiting for one adapter's answer. */
  private release(number: number, id: string): void {
    const request = this.requests.get(number);
    request?.waiting.delete(id);
    if (request?.waiting.size === 0 && request.onEnd !== undefined) this.end(number);
  }

  private end(number: number): void {
    const request = this.requests.get(number)!;
    this.requests.delete(number);
    clearTimeout(request.timer);
    request.onEnd?.(request.waiting.size);
  }

  private publish(topic: string, envelope: Envelope<Message>, isForClients = false): void {
    try {
      for (const part of this.wire.encode(envelope, isForClients)) this.mesh.publish(topic, part);
    } catch (error) {
      // Handlers of `disconnect` often emit during a shutdown, where an exception would end the process.
      if (!hasCode(error, "closed")) throw error;
      const message = "the mesh is closed, so Socket.IO reaches only this instance; close Socket.IO first";
      if (!this.hasWarned) this.mesh.warn({ reason: "alone", message });
      this.hasWarned = true;
    }
  }
}

function answersFor(id: string): string {
  return `socket.io answers#${id}`;
}
