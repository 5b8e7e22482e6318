/**
 * An internal watcher that calls back whenever a key or a range changes from now on. It does not report what has
 * changed.
 */

import { type EtcdStore } from "../../state/store.ts";
import { type Watcher, type WatchTarget } from "../watch/watcher-group.ts";
import { type WatchHub } from "../watch/watch-hub.ts";

export class KeyListener implements Watcher {
  readonly target: WatchTarget;
  readonly ready = true;
  next: number;
  private readonly store: EtcdStore;
  private readonly hub: WatchHub;
  private readonly onChange: () => void;
  private closed = false;

  constructor(
    store: EtcdStore,
    hub: WatchHub,
    range: Pick<WatchTarget, "key" | "rangeEnd" | "hidePuts">,
    onChange: () => void,
  ) {
    this.target = { ...range, prevKv: false, hideDeletes: false };
    this.store = store;
    this.hub = hub;
    this.onChange = onChange;
    this.next = store.revision + 1;
    hub.add(this);
  }

  deliver(): void {
    // Another listener may have closed this one during the same delivery.
    if (!this.closed) this.onChange();
  }

  /**
   * Called when changes were compacted before this listener saw them. The listener only cares about the current state,
   * so it resumes at the current revision and reports a change.
   */
  lost(): void {
    this.next = this.store.revision + 1;
    this.hub.add(this);
    this.deliver();
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.hub.remove(this);
  }
}
