/**
 * Tracks the users who have a document open, and their cursors. It has the interface of `Awareness` in y-protocols,
 * which Yjs editor bindings expect.
 */

import { notify } from "@quorate/calls";
import { Awareness, type AwarenessChange, type AwarenessState } from "@quorate/crdt/document";
import { checkChoice, checkFunction, refuseOptions } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

/** The ids of the clients whose awareness states were added, updated or removed. */
export interface StatesChange {
  readonly added: readonly number[];
  readonly updated: readonly number[];
  readonly removed: readonly number[];
}

/**
 * A listener for changes of awareness states.
 * @param origin - `"local"`, or the `SharedDocument` that received the states.
 */
export type StatesListener = (change: StatesChange, origin: unknown) => void;

/** `change` fires when a state differs from before. `update` also fires when a state was only renewed. */
type StatesEvent = "change" | "update";

const TICK_MS = 3000;

/** The users who have a document open, and their cursors. It is compatible with `Awareness` in y-protocols. */
export class EditorStates {
  readonly clientID: number;
  /** A stand-in for the `Y.Doc`, because editor bindings read the client id from `awareness.doc.clientID`. */
  readonly doc: { readonly clientID: number };
  private readonly known: Awareness;
  private readonly listeners: { readonly [event in StatesEvent]: Set<StatesListener> } = {
    change: new Set(),
    update: new Set(),
  };
  private readonly logger: Log;
  private readonly ticking: ReturnType<typeof setInterval>;

  /** @internal */
  constructor(client: number, logger: Log) {
    this.logger = logger;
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
   * Returns the states of all clients that are online, by client id.
   * @example
   * const online = shared.awareness.getStates().size;
   */
  getStates(): ReadonlyMap<number, AwarenessState> {
    return this.states;
  }

  /**
   * Returns this user's own state, or null while the user is offline.
   * @example
   * const isTyping = shared.awareness.getLocalState()?.["isTyping"];
   */
  getLocalState(): AwarenessState | null {
    return this.states.get(this.clientID) ?? null;
  }

  /**
   * Sets this user's own state, which the other clients then receive.
   * @param state - `null` for offline.
   * @example
   * shared.awareness.setLocalState({ user: { name: "Ann" } });
   */
  setLocalState(state: AwarenessState | null): void {
    this.emit(this.known.show(state, now()), "local");
  }

  /**
   * Sets one field of this user's own state. It does nothing while the state is null.
   * @example
   * shared.awareness.setLocalStateField("isTyping", true);
   */
  setLocalStateField(field: string, value: AwarenessState[string]): void {
    const state = this.getLocalState();
    if (state !== null) this.setLocalState({ ...state, [field]: value });
  }

  /**
   * Adds a listener for the `change` or `update` event. If it throws or rejects, the error is logged.
   * @example
   * shared.awareness.on("change", ({ added, removed }) => console.log(added, removed));
   */
  on(event: StatesEvent, listener: StatesListener, ...more: never[]): void {
    refuseOptions(more, "to remove the listener, call off");
    checkChoice("the event", event, Object.keys(this.listeners));
    checkFunction("the listener", listener);
    this.listeners[event].add(listener);
  }

  /**
   * Removes a listener that `on` has added.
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
   * Removes all other users' states when the connection closes, because they can no longer be kept current.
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
    for (const listener of this.listeners[event])
      notify(this.logger, `a listener for the awareness event ${event}`, () => listener(change, origin));
  }
}

function now(): number {
  return performance.now();
}
