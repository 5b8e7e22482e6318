/**
 * Calls the application's `change` hook, on the leader only. The replicated state records which changes are unconfirmed
 * (`state/changes.ts`), and this class holds only the timers.
 *
 * A changed document goes through four steps. It waits for a pause in its edits, waits for a free call slot, is
 * delivered, and then a receipt is written to the log. If the leader fails before the last step, the next leader
 * delivers the change again.
 */

import { encodeCached } from "@quorate/crdt/document";

import type { DocumentLog } from "../log/log.ts";
import type { Receipt } from "../state/changes.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { contextField, messageOf } from "./context.ts";
import { type HookCall, type HookCalls, type HookCallsOptions, retryMs } from "./hook-calls.ts";
import type { DocumentChange } from "./hooks.ts";
import { withContent } from "./readable.ts";

export interface ChangeFeedOptions extends Pick<HookCallsOptions, "clock" | "hookMs" | "onError"> {
  readonly documents: DocumentStore;
  readonly change?: HookCall<DocumentChange, unknown> | undefined;
  /** Time without an edit after which a change is delivered. */
  readonly changeMs: number;
  /** Maximum number of concurrent calls of the `change` hook. */
  readonly changeCalls: number;
}

type FeedLog = Pick<DocumentLog, "catchUp" | "execute" | "unreachable">;

/** A document with changes that the `change` hook has not confirmed yet. */
export interface UndeliveredChange {
  readonly document: string;
  /** The users whose edits are waiting. */
  readonly users: readonly string[];
  /** Number of calls that have failed in a row. The count starts again when another node becomes the leader. */
  readonly failures: number;
  /** The message of the last failure, with the values of the context masked. It is absent if no call has failed. */
  readonly error?: string;
}

/** The progress of reporting one changed document to the `change` hook. */
interface Delivery {
  readonly name: string;
  /**
   * When the oldest and the newest unreported edit arrived. An edit is unreported until it has been passed to the
   * `change` hook.
   */
  firstMs: number | undefined;
  lastMs: number;
  /** Whether the document has an `awaited` command for which the hook has not been called yet. */
  isUrgent: boolean;
  failures: number;
  /** The message of the last failure. It is meaningful only while `failures` is above 0. */
  error: string;
  /** Cancels the timer that the delivery is waiting for, if there is one. */
  cancel: (() => void) | undefined;
}

/** Deliveries that are ready for the hook, but wait because too many calls are running. */
interface Queue {
  /** The deliveries, oldest first. */
  readonly waiting: Set<Delivery>;
  /** Number of running calls that were started from this queue. */
  running: number;
}

/** An operator's call that waits until the hook has confirmed a version of a document. */
interface Waiter {
  readonly version: number;
  readonly end: (failure: string | undefined) => void;
}

/** A document that keeps changing is delivered anyway after this many times `changeMs`. */
const MAX_DELAY_FACTOR = 5;
/** Maximum length of the error message that is kept for a failing document. */
const ERROR_UNITS = 300;
/**
 * After a call of the hook has failed, it keeps occupying one of the slots for concurrent calls for this long. That
 * limits the rate of calls to an application that is down.
 */
const FAILED_MS = 250;
/**
 * A receipt records that the hook has confirmed a change. Receipts are collected for this long, and then written as one
 * log entry.
 */
const RECEIPT_MS = 100;
/** While a caller waits for the hook, its node reminds the leader of the document at this interval. */
const REMINDER_MS = 1000;

export class ChangeFeed {
  private readonly options: ChangeFeedOptions;
  private readonly hooks: HookCalls;
  private readonly log: FeedLog;
  private readonly deliveries = new Map<string, Delivery>();
  /** The queue for ordinary edits. It can be long, for example after an import or when the hook is new. */
  private readonly due: Queue = { waiting: new Set(), running: 0 };
  /** The queue for `replace`, `delete` and `restore`, whose callers would time out behind a backlog. */
  private readonly urgent: Queue = { waiting: new Set(), running: 0 };
  /**
   * Like `due`, but for documents whose last call has failed. These retries may use only half of the concurrent calls,
   * because a call that hangs holds its slot until the timeout. The other half stays free for healthy documents.
   */
  private readonly dueAgain: Queue = { waiting: new Set(), running: 0 };
  private readonly receipts: Receipt[] = [];
  private readonly waiters = new Map<string, Set<Waiter>>();
  /** Whether this node calls the hook. */
  isLeading = false;
  private isFlushing = false;

  constructor(options: ChangeFeedOptions, hooks: HookCalls, log: FeedLog) {
    this.options = options;
    this.hooks = hooks;
    this.log = log;
  }

  /** Whether changes are on their way to the application. */
  get isBusy(): boolean {
    return this.isLeading && this.deliveries.size > 0;
  }

  get hasHook(): boolean {
    return this.options.change !== undefined;
  }

  /** Lists the documents in this node's store that wait for the hook. Only the leader knows of failures. */
  undelivered(): readonly UndeliveredChange[] {
    const { changes } = this.options.documents;
    return Array.from(changes.pending.keys(), (document) => {
      const { failures = 0, error = "" } = (this.isLeading ? this.deliveries.get(document) : undefined) ?? {};
      return { document, users: changes.usersOf(document), failures, ...(failures > 0 && { error }) };
    });
  }

  /**
   * Starts or stops calling the `change` hook. Call this method when the node's role changes, or when a snapshot has
   * replaced the state.
   */
  lead(isLeader: boolean): void {
    this.isLeading = isLeader && this.hasHook;
    if (this.isLeading) {
      for (const name of this.options.documents.changes.pending.keys()) this.onChange(name);
    } else this.skipWaiting();
  }

  onChange(name: string): void {
    if (!this.isLeading) return;
    const nowMs = this.options.clock.now();
    const known = this.deliveries.get(name);
    if (known !== undefined) {
      known.firstMs ??= nowMs;
      known.lastMs = nowMs;
      return;
    }
    const isUrgent = this.options.documents.changes.awaited(name) !== undefined;
    const delivery = { name, firstMs: nowMs, lastMs: nowMs, isUrgent, failures: 0, error: "", cancel: undefined };
    this.deliveries.set(name, delivery);
    this.wait(delivery, this.delayOf(delivery));
  }

  /**
   * Delivers the change of an `awaited` command ahead of the backlog, without a pause for further edits or after a
   * failure.
   */
  onAwaited(name: string): void {
    const delivery = this.deliveries.get(name);
    if (delivery === undefined) return this.onChange(name);
    delivery.isUrgent = true;
    const wasQueued = this.due.waiting.delete(delivery) || this.dueAgain.waiting.delete(delivery);
    if (!wasQueued && delivery.cancel === undefined) return;
    delivery.cancel?.();
    this.wait(delivery, 0);
  }

  onDelivered({ name, version }: Receipt): void {
    for (const waiter of this.waiters.get(name) ?? []) if (waiter.version <= version) waiter.end(undefined);
  }

  /**
   * Waits, on any node, until the hook has confirmed the `awaited` commands that a document has had so far. Replies
   * with undefined then, or with the reason why it has stopped waiting. The change is still delivered in that case.
   * @param isWaiting - Tells whether a caller with its own timeout still waits. Without it, the wait ends after twice
   *   `hookMs`.
   */
  whenDelivered(name: string, reply: (failure: string | undefined) => void, isWaiting?: () => boolean): void {
    const { documents, clock, hookMs } = this.options;
    this.log.catchUp(name, (isCurrent) => {
      if (!isCurrent) return reply(this.log.unreachable);
      const version = documents.changes.awaited(name)?.version;
      if (version === undefined) return reply(undefined);
      const waiters = this.waiters.get(name) ?? new Set();
      const end: Waiter["end"] = (failure) => {
        if (!waiters.delete(waiter)) return;
        cancelLimit?.();
        stopReminders();
        if (waiters.size === 0) this.waiters.delete(name);
        reply(failure);
      };
      const waiter = { version, end };
      // Only the leader learns of a failure, so the wait needs a limit. It allows for an earlier call that is still
      // running.
      const cancelLimit = isWaiting
        ? undefined
        : clock.after(2 * hookMs, () => end(`the hook has not confirmed it within ${2 * hookMs} ms`));
      const stopReminders = clock.every(REMINDER_MS, () => {
        if (isWaiting?.() === false) end("the caller has stopped waiting");
        else this.remind(name, waiter);
      });
      this.waiters.set(name, waiters.add(waiter));
    });
  }

  /** Stops calling the hook, and ends all waits for it. */
  close(): void {
    this.lead(false);
    for (const waiters of this.waiters.values()) for (const { end } of waiters) end("this node is stopping");
  }

  /** From now on, delivers changes without waiting for a pause in the edits. It is called when the node shuts down. */
  flush(): void {
    this.isFlushing = true;
    this.skipWaiting();
  }

  /**
   * Writes a receipt that confirms nothing, so that the leader sees an entry of the document and fetches it. With a log
   * in a database, a leader that took over after the awaited command would otherwise find the document only when its
   * turn in the backlog comes.
   */
  private remind(name: string, waiter: Waiter): void {
    if (this.isLeading && this.deliveries.has(name)) return;
    this.log.execute({ type: "delivered", receipts: [{ name, version: 0 }] }, ({ type }) => {
      // No receipt will come if this node has skipped it by reading a snapshot, or if a database failover has lost the
      // command.
      if (type === "done" && this.options.documents.changes.awaited(name) === undefined)
        waiter.end("this node had to read the document again, and may have missed the confirmation");
    });
  }

  private skipWaiting(): void {
    for (const delivery of this.deliveries.values()) {
      if (delivery.cancel === undefined) continue;
      delivery.cancel();
      delivery.cancel = undefined;
      this.enqueue(delivery);
    }
    this.startCalls();
  }

  private delayOf({ name, firstMs, lastMs }: Delivery): number {
    const { documents, clock, changeMs } = this.options;
    if (firstMs === undefined || this.isFlushing || documents.changes.awaited(name) !== undefined) return 0;
    return Math.max(0, Math.min(lastMs + changeMs, firstMs + MAX_DELAY_FACTOR * changeMs) - clock.now());
  }

  private wait(delivery: Delivery, ms: number): void {
    if (!this.isLeading) return void this.deliveries.delete(delivery.name);
    delivery.cancel = this.options.clock.after(Math.ceil(ms), () => {
      delivery.cancel = undefined;
      const leftMs = this.delayOf(delivery);
      if (leftMs > 0) return this.wait(delivery, leftMs);
      this.enqueue(delivery);
      this.startCalls();
    });
  }

  private enqueue(delivery: Delivery): void {
    const ordinary = delivery.failures > 0 ? this.dueAgain : this.due;
    (delivery.isUrgent ? this.urgent : ordinary).waiting.add(delivery);
  }

  private startCalls(): void {
    const { changeCalls } = this.options;
    // Urgent changes have priority for only half of the slots that retries leave free. Otherwise a long import with
    // `replace` could starve people's edits.
    this.startFrom(this.urgent, halfOf(changeCalls - this.dueAgain.running));
    // Retries come before new changes, so that a steady stream of those cannot starve them.
    this.startFrom(this.dueAgain, halfOf(changeCalls));
    this.startFrom(this.due, changeCalls);
    this.startFrom(this.urgent, changeCalls);
  }

  /** Starts calls from a queue until all slots are taken, or `maxCalls` of them by this queue. */
  private startFrom(queue: Queue, maxCalls: number): void {
    for (const delivery of queue.waiting) {
      const running = this.urgent.running + this.dueAgain.running + this.due.running;
      if (this.isLeading && (running >= this.options.changeCalls || queue.running >= maxCalls)) return;
      queue.waiting.delete(delivery);
      const isPending = this.options.documents.changes.pending.has(delivery.name);
      if (this.isLeading && isPending) this.deliver(delivery, queue);
      else this.deliveries.delete(delivery.name);
    }
  }

  private deliver(delivery: Delivery, queue: Queue): void {
    const { documents, clock, change: hook, onError } = this.options;
    const { version } = documents.changes.pending.get(delivery.name)!;
    const endCall = (): void => {
      queue.running--;
      this.startCalls();
    };
    const onFailure = (error: unknown): void => {
      delivery.error = messageOf(error).slice(0, ERROR_UNITS);
      delivery.failures++;
      // Do not back off during a shutdown, because the pause could outlast the grace period.
      this.wait(delivery, retryMs(this.isFlushing ? 1 : delivery.failures));
      clock.after(FAILED_MS, endCall);
      for (const waiter of this.waiters.get(delivery.name) ?? []) {
        if (waiter.version <= version) waiter.end(delivery.error);
      }
    };
    queue.running++;
    delivery.isUrgent = false;
    delivery.firstMs = undefined;
    let change: DocumentChange;
    try {
      change = this.changeOf(delivery.name);
    } catch (error) {
      onFailure(error);
      return onError(error);
    }
    const reply = (): void => {
      delivery.failures = 0;
      const isFirst = this.receipts.push({ name: delivery.name, version }) === 1;
      if (documents.changes.awaited(delivery.name) !== undefined) this.confirm();
      else if (isFirst) clock.after(RECEIPT_MS, () => this.confirm());
      endCall();
    };
    const context = documents.changes.contextOf(delivery.name);
    this.hooks.call("change", hook!, change, { context, reply, onFailure });
  }

  /**
   * Builds the argument of the `change` hook for a document.
   * @throws ValueLost if this node's disk has lost the document.
   */
  private changeOf(name: string): DocumentChange {
    const { documents } = this.options;
    const { version } = documents.changes.pending.get(name)!;
    return withContent({
      document: name,
      users: documents.changes.usersOf(name),
      ...contextField(documents.changes.contextOf(name)),
      version,
      update: encodeCached(documents.read(name)),
      isDeleted: !documents.documents.get(name)!.exists,
    });
  }

  private confirm(): void {
    const receipts = this.receipts.splice(0);
    if (receipts.length === 0) return;
    this.log.execute({ type: "delivered", receipts }, ({ type }) => {
      for (const { name } of receipts) {
        const delivery = this.deliveries.get(name)!;
        if (!this.options.documents.changes.pending.has(name)) this.deliveries.delete(name);
        else this.wait(delivery, type === "done" ? this.delayOf(delivery) : retryMs(1));
      }
    });
  }
}

function halfOf(slots: number): number {
  return Math.max(1, slots >> 1);
}
