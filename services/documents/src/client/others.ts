/**
 * The users that have a document open, with their cursors. The interface is that of `Awareness` in y-protocols, which
 * editors with a binding for Yjs expect.
 */

import { Awareness, type AwarenessChange, type AwarenessState } from "@quorate/crdt/document";

/** Clients by what has happened to them. */
export interface StatesChange {
  readonly added: readonly number[];
  readonly updated: readonly number[];
  readonly removed: readonly number[];
}

/** @param origin - `"local"`, or the provider that has received the states. */
export type StatesListener = (change: StatesChange, origin: unknown) => void;

/** `change`: a state differs from before; `update`: it was also renewed. */
type StatesEvent = "change" | "update";

const TICK_MS = 3000;

/** The users of a document and their cursors, as `Awareness` of y-protocols has them. */
export class EditorStates {
  readonly clientID: number;
  /** Bindings look for the client id here. */
  readonly doc: { readonly clientID: number };
  private readonly known: Awareness;
  private readonly listeners: { readonly [event in StatesEvent]: Set<StatesListener> } = {
    change: new Set(),
    update: new Set(),
  };
  private readonly ticking: ReturnType<typeof setInterval>;

  /** @internal */
  constructor(client: number) {
    this.clientID = client;
    this.doc = { clientID: client };
    this.known = new Awareness({ client });
    this.known.show({}, now());
    this.ticking = setInterval(() => this.emit(this.known.tick(now()), "local"), TICK_MS);
  }

  /** The states of all clients that are online, this one included. */
  get states(): ReadonlyMap<number, AwarenessState> {
    return this.known.states;
  }

  /**
   * @example
   * const online = shared.awareness.getStates().size;
   */
  getStates(): ReadonlyMap<number, AwarenessState> {
    return this.states;
  }

  /**
   * Null while this user is offline.
   * @example
   * const isTyping = shared.awareness.getLocalState()?.["isTyping"];
   */
  getLocalState(): AwarenessState | null {
    return this.states.get(this.clientID) ?? null;
  }

  /**
   * @param state - `null` for offline.
   * @example
   * shared.awareness.setLocalState({ user: { name: "Ann" } });
   */
  setLocalState(state: AwarenessState | null): void {
    this.emit(this.known.show(state, now()), "local");
  }

  /**
   * Sets one field of the local state, unless that is null.
   * @example
   * shared.awareness.setLocalStateField("isTyping", true);
   */
  setLocalStateField(field: string, value: AwarenessState[string]): void {
    const state = this.getLocalState();
    if (state !== null) this.setLocalState({ ...state, [field]: value });
  }

  /**
   * @example
   * shared.awareness.on("change", ({ added, removed }) => console.log(added, removed));
   */
  on(event: StatesEvent, listener: StatesListener): void {
    this.listeners[event].add(listener);
  }

  /**
   * @example
   * shared.awareness.off("change", showUsers);
   */
  off(event: StatesEvent, listener: StatesListener): void {
    this.listeners[event].delete(listener);
  }

  /** @internal */
  encode(clients: readonly number[]): Uint8Array {
    return this.known.encode(clients);
  }

  /** @internal */
  receive(update: Uint8Array, origin: unknown): void {
    this.emit(this.known.apply(update, now()), origin);
  }

  /**
   * Removes the states of all others, which are not known without a connection.
   * @internal
   */
  forgetOthers(origin: unknown): void {
    const others = [...this.states.keys()].filter((client) => client !== this.clientID);
    this.emit(this.known.remove(others, now()), origin);
  }

  /** @internal */
  close(): void {
    clearInterval(this.ticking);
    this.setLocalState(null);
  }

  private emit({ added, updated, changed, removed }: AwarenessChange, origin: unknown): void {
    const isChanged = added.length + changed.length + removed.length > 0;
    if (isChanged) this.call("change", { added, updated: changed, removed }, origin);
    if (isChanged || updated.length > 0) this.call("update", { added, updated, removed }, origin);
  }

  private call(event: StatesEvent, change: StatesChange, origin: unknown): void {
    for (const listener of this.listeners[event]) listener(change, origin);
  }
}

function now(): number {
  return performance.now();
}
