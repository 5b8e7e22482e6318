/**
 * Records the state of the clients that compete for the lock, and adds session events to the event list. The clients
 * need their own record because they are not nodes of the simulation.
 */

import type { NodeId } from "@quorate/kernel";
import type { Spectator } from "@quorate/lab";
import { type ClientEvent, type ClientState, serverOf } from "@quorate/zookeeper/simulation";

import type { Frame } from "../../play/frame.ts";
import type { Sentence } from "../../play/recordable.ts";
import { Track } from "../../play/track.ts";
import { hex, type ServerView, serverView } from "./view.ts";

export interface Client extends ClientState {
  /** When the client was paused, or undefined if it is running. */
  readonly pausedMs: number | undefined;
  /** Whether the ensemble has expired the client's session without the client knowing it yet. */
  readonly isExpired: boolean;
}

/** Returns the lock's clients at the frame's time. A run that sends random requests has no such clients. */
export function clientsOf(frame: Frame<ServerView>): readonly Client[] {
  return (frame.observer as ClientHistory).clients.at(frame.atMs) ?? [];
}

export class ClientHistory implements Spectator {
  readonly clients: Track<readonly Client[]> = new Track();
  /** Everything that has happened to the clients, with the state in which it left them. */
  readonly events: (ClientEvent & { readonly atMs: number; readonly client: ClientState })[] = [];
  private readonly addEvent: (sentence: Sentence) => void;
  private simulation: { readonly now: number } = { now: 0 };
  /** The view of the most up-to-date server so far, the one with the highest zxid. */
  private latest: ServerView | undefined;
  private readonly leaders = new Set<NodeId>();

  constructor(addEvent: (sentence: Sentence) => void) {
    this.addEvent = addEvent;
  }

  opened(simulation: { readonly now: number }): void {
    this.simulation = simulation;
  }

  started(_node: NodeId, process: unknown): void {
    if (this.clients.last !== undefined) return;
    const { clients } = serverOf(process);
    this.clients.set(
      0,
      clients.map(({ state }) => ({ ...state, pausedMs: undefined, isExpired: false })),
    );
    for (const client of clients) client.listeners.push((event) => this.onEvent(client.state, event));
  }

  stepped(node: NodeId, process: unknown): void {
    const server = serverOf(process);
    if (server.role !== "leader") this.leaders.delete(node);
    else if (!this.leaders.has(node)) {
      this.leaders.add(node);
      this.addEvent({ text: `${node} is the leader of the ensemble`, isMajor: true });
    }
    const before = this.latest;
    if (before !== undefined && server.store.finishedZxid <= before.zxid) return;
    this.latest = serverView(server, undefined);
    for (const { id } of before?.sessions ?? []) {
      if (server.store.sessions.get(id) === undefined) this.onEnded(id, before!);
    }
  }

  private onEnded(session: number, { znodes }: ServerView): void {
    const client = this.clients.last!.find((each) => each.session === session);
    if (client !== undefined) this.put({ ...client, isExpired: true });
    const paths = znodes.filter(({ owner }) => owner === session).map(({ path }) => path);
    const end = client ? `The session of client ${client.name} expires` : `Session ${hex(session)} ends`;
    const text = paths.length === 0 ? end : `${end}, which deletes ${paths.join(" and ")}`;
    this.addEvent({ text, isMajor: true });
  }

  private onEvent(state: ClientState, event: ClientEvent): void {
    const before = this.clients.last!.find(({ name }) => name === state.name)!;
    this.put({
      ...state,
      pausedMs: state.isPaused ? (before.pausedMs ?? this.simulation.now) : undefined,
      isExpired: before.isExpired && before.session === state.session,
    });
    this.events.push({ ...event, atMs: this.simulation.now, client: state });
    const isMajor = ["acquired", "paused", "resumed", "expired"].includes(event.type);
    this.addEvent({ text: `Client ${state.name} ${eventText(state, event)}`, isMajor });
  }

  private put(client: Client): void {
    const clients = this.clients.last!.map((each) => (each.name === client.name ? client : each));
    this.clients.set(this.simulation.now, clients);
  }
}

function eventText({ session, server }: ClientState, event: ClientEvent): string {
  if (event.type === "waiting") return `waits, with a watch on ${event.path}`;
  if (event.type === "notified") return `is notified: ${event.path} is deleted`;
  return {
    opened: `opens session ${hex(session)} at ${server}`,
    reconnected: `continues its session at ${server}`,
    disconnected: "loses its connection",
    expired: "learns that its session has expired",
    paused: "is paused, and sends no more pings",
    resumed: "runs again",
    lock: "asks for the lock",
    unlock: "gives the lock up",
    acquired: "has the lowest number, and holds the lock",
  }[event.type];
}
