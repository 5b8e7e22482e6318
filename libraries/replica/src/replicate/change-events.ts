/** Tells the application how a replicated state has changed, on every instance. */

import { notify } from "@quorate/calls";
import { jsonCopy } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import type { Edit } from "./json/edits.ts";
import type { MachineEvent, Root } from "./edit-machine.ts";
import { type CheckedMachine, readState } from "./machine.ts";

/**
 * One change to the state. In a `path`, a string selects an object's key and a number selects an array's index.
 *
 * - `set` and `delete`: the property at `path` has a new value, or was removed.
 * - `splice`: in the array at `path`, `inserted` replaces `removed` elements, beginning at `start`.
 * - `reset`: the whole state is new, because it was created, migrated, or loaded from a snapshot. Read what you need
 *   again.
 */
export type StateChange =
  | { readonly type: "set"; readonly path: readonly (string | number)[]; readonly value: unknown }
  | { readonly type: "delete"; readonly path: readonly (string | number)[] }
  | {
      readonly type: "splice";
      readonly path: readonly (string | number)[];
      readonly start: number;
      readonly removed: number;
      readonly inserted: readonly unknown[];
    }
  | { readonly type: "reset" };

/** What one command has changed. */
export interface StateChangeEvent<State> {
  /** The changes, in order. Each path refers to the state after the preceding changes. */
  readonly changes: readonly StateChange[];
  /**
   * Returns a copy of the state as it was right after these changes, or of the part that `select` chooses. It is
   * synchronous.
   * @example
   * seats.on("change", ({ read }) => console.log(read((taken) => taken["12A"])));
   */
  readonly read: { (): State; <Part>(select: (state: State) => Part): Part };
}

type Listener = (event: StateChangeEvent<unknown>) => unknown;

export class ChangeListeners {
  private readonly machine: CheckedMachine;
  private readonly logger: Log;
  private readonly listeners = new Set<{ readonly listener: Listener }>();

  constructor(machine: CheckedMachine, logger: Log) {
    this.logger = logger;
    this.machine = machine;
  }

  /** Returns a function that removes the listener. */
  add(listener: Listener): () => void {
    const entry = { listener };
    this.listeners.add(entry);
    return () => void this.listeners.delete(entry);
  }

  /** @param root - The state after the event. */
  onEvent(event: MachineEvent, root: Root): void {
    if (event.type === "replaced") this.emit(root, undefined);
    if (event.type !== "accepted" || this.listeners.size === 0) return;
    for (const [at, edits] of event.proposal.edits.entries()) {
      if (edits.length === 0) continue;
      // The first command also creates the state, so it is reported as a reset.
      this.emit(event.roots[at + 1]!, event.roots[at]!.version === 0 ? undefined : edits);
    }
  }

  /**
   * Calls the listeners.
   * @param edits - The edits to report, or undefined for a reset.
   */
  private emit(root: Root, edits: readonly Edit[] | undefined): void {
    // The listeners know only their own version's format.
    if (root.version !== this.machine.version) return;
    const read = (select?: (state: unknown) => unknown) => readState(this.machine, root, select);
    for (const { listener } of this.listeners) {
      const changes = edits?.map(changeOf) ?? [{ type: "reset" } as const];
      notify(this.logger, "a listener for change", () => listener({ changes, read }));
    }
  }
}

/**
 * Converts an edit into a public change. It drops the leading `state` key from the path, and copies the values because
 * they are part of the state.
 */
function changeOf(edit: Edit): StateChange {
  const path = edit[1].slice(1);
  if (edit[0] === "delete") return { type: "delete", path: [...path, edit[2]] };
  if (edit[0] === "set") return { type: "set", path: [...path, edit[2]], value: jsonCopy(edit[3], []) };
  return { type: "splice", path, start: edit[2], removed: edit[3], inserted: jsonCopy(edit[4], []) };
}
