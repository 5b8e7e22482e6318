/**
 * Divides items among the running instances. Each one is a _member_ with a leased key, in which it publishes the items
 * that it claims. It follows the keys of the others, and changes its claims as plan.ts says.
 *
 * Claims only spread the work, and exclude nobody: two members can briefly claim one item. Whatever needs exclusion
 * takes a lock as well.
 */

import { detached, pause, QuorateError } from "@quorate/calls";

import { NoCluster } from "../addresses.ts";
import type { Session } from "../backend.ts";
import { REFUSED_MS } from "../lead.ts";
import { LiveMap } from "../live-map.ts";
import type { Locking } from "../lock.ts";
import type { OutageLog } from "../outage-log.ts";
import { OWN_KEYS, segmentOf } from "../own-keys.ts";
import { anyOf, keepProcessRunning, orAborted } from "../signals.ts";
import { type Member, planFor } from "./plan.ts";

/** A fixed list, or the keys below a prefix. */
export type Items = readonly string[] | { readonly prefix: string };

export interface DivisionOptions {
  /** What is divided. The members of one kind and name find each other. */
  readonly kind: "share" | "schedules";
  readonly name: string;
  readonly items: Items;
  readonly ttlSeconds: number;
  /** For how long the members must have stayed the same before one gives up its excess. */
  readonly settleMs: number;
  readonly outageLog: OutageLog;
  /** Begins the work on an item, which goes on until the signal aborts. */
  readonly start: (item: string, signal: AbortSignal) => void;
  /** Whether the work on an item has a lock that is still valid. */
  readonly isHeld: (item: string) => boolean;
}

/** The value of a member's key, as JSON. A later release may add fields. */
interface Published {
  readonly claims: readonly string[];
  readonly items?: readonly string[] | undefined;
}

/** The most bytes of a list of items as JSON. A member's key has two such lists, and ZooKeeper accepts 1 MiB. */
export const MAX_LIST_BYTES = 400_000;
const RETRY_MS = 200;

export function listBytes(items: readonly string[]): number {
  return Buffer.byteLength(JSON.stringify(items));
}

/** Takes part in a division, and resolves once `locking.wait` has aborted, which also aborts the items' signals. */
export function divide(locking: Locking, options: DivisionOptions): Promise<void> {
  return detached(() => new Division(locking, options).run());
}

/** One session of a member, with what it knows of the others. */
interface Membership {
  readonly id: string;
  readonly session: Session;
  readonly members: LiveMap;
  /** Aborts when the member leaves, or may have expired. */
  readonly signal: AbortSignal;
  readonly readItems: () => readonly string[];
}

class Division {
  private readonly locking: Locking;
  private readonly options: DivisionOptions;
  private readonly prefix: string;
  /** The claimed items, each with the controller that ends its work. */
  private readonly claims = new Map<string, AbortController>();
  /** The other members by their ids, with the text from which each was read. */
  private others = new Map<string, { readonly text: string; readonly member: Member | undefined }>();
  /** Aborted when something has changed since the last plan. */
  private changed = new AbortController();
  /** Exists while this member has an excess. A change of the members begins it again. */
  private settling: { readonly cancel: AbortController; isOver: boolean } | undefined;

  constructor(locking: Locking, options: DivisionOptions) {
    this.locking = locking;
    this.options = options;
    this.prefix = `${OWN_KEYS}members/v1/${options.kind}/${segmentOf(options.name)}/`;
  }

  async run(): Promise<void> {
    const { signal } = this.locking.wait;
    const running = keepProcessRunning();
    try {
      while (!signal.aborted) {
        await this.takePart().catch((error: unknown) => this.pauseAfter(error, signal));
        // The others have taken this member for dead, and may have given its items new owners.
        this.keepOnly([...this.claims.keys()].filter(this.options.isHeld));
      }
    } finally {
      clearInterval(running);
      this.keepOnly([]);
    }
  }

  /** Is a member for as long as one session lasts. */
  private async takePart(): Promise<void> {
    const { backend, logger, outageLog, wait } = this.locking;
    const { items, ttlSeconds } = this.options;
    const opening = backend.openSession(ttlSeconds);
    const session = await orAborted(opening, wait.signal).catch((error: unknown): never => {
      void opening.then(
        (late) => late.end(),
        () => {},
      );
      throw error;
    });
    const ending = new AbortController();
    const { signal } = anyOf(wait.signal, session.signal, ending.signal);
    const follow = (prefix: string): Promise<LiveMap> =>
      orAborted(
        LiveMap.open({ backend, logger, outageLog, closing: signal }, prefix, () => this.changed.abort()),
        signal,
      );
    try {
      // The time makes the ids sort by age.
      const id = `${String(Date.now()).padStart(15, "0")}-${crypto.randomUUID()}`;
      // Join before looking, so that instances which start together see each other.
      await orAborted(session.put(this.prefix + id, this.text()), signal);
      const members = await follow(this.prefix);
      const source = "prefix" in items ? await follow(items.prefix) : new Set(items);
      await this.adapt({ id, session, members, signal, readItems: () => [...source.keys()].toSorted() });
    } finally {
      ending.abort();
      this.unsettle();
      await session.end();
    }
  }

  /** Follows the plan after each change, and publishes the claims. */
  private async adapt(membership: Membership): Promise<void> {
    const { id, session, members, signal } = membership;
    const ttlMs = 1000 * this.options.ttlSeconds;
    let sent = { text: members.get(id), at: performance.now() };
    while (!signal.aborted) {
      this.changed = new AbortController();
      this.follow(membership);
      const text = this.text();
      // The key can also be wrong because somebody has deleted it, or because an earlier write has arrived late.
      if (text !== sent.text || (text !== members.get(id) && performance.now() > sent.at + ttlMs)) {
        try {
          sent = { text, at: performance.now() };
          await orAborted(session.put(this.prefix + id, text), signal);
        } catch (error) {
          sent.text = undefined;
          await this.pauseAfter(error, signal);
          continue;
        }
      }
      this.options.outageLog.succeeded();
      const woken = anyOf(signal, this.changed.signal);
      await pause(ttlMs, { signal: woken.signal, isBackground: true });
      woken.detach();
    }
  }

  private follow({ id, members, readItems }: Membership): void {
    const before = this.others;
    this.others = new Map();
    for (const [other, text] of members) {
      const known = before.get(other);
      if (other !== id) this.others.set(other, known?.text === text ? known : { text, member: memberIn(text) });
    }
    if (new Set(before.keys()).symmetricDifference(this.others).size > 0) this.unsettle();
    const self = { claims: new Set(this.claims.keys()) };
    const ids = [id, ...this.others.keys()].toSorted();
    const all = ids.flatMap((each) => (each === id ? self : (this.others.get(each)!.member ?? [])));
    const { share, excess } = planFor(self, all, readItems());
    if (excess.length > 0 && this.settling?.isOver !== true) void this.settle();
    else this.unsettle();
    this.keepOnly(this.settling === undefined ? share : [...share, ...excess]);
  }

  /**
   * Waits before the excess is given up. In a rolling deployment another instance soon leaves, and the new one can take
   * that one's items, which have to move anyway.
   */
  private async settle(): Promise<void> {
    if (this.settling !== undefined) return;
    const settling = { cancel: new AbortController(), isOver: false };
    this.settling = settling;
    await pause(this.options.settleMs, { signal: settling.cancel.signal }, this.locking.clock.timers);
    settling.isOver = true;
    if (settling === this.settling) this.changed.abort();
  }

  private unsettle(): void {
    this.settling?.cancel.abort();
    this.settling = undefined;
  }

  /** Makes these the claims, as far as they fit into the member's key. */
  private keepOnly(items: readonly string[]): void {
    const wanted = new Set(items);
    for (const [item, controller] of this.claims) {
      if (wanted.has(item)) continue;
      this.claims.delete(item);
      controller.abort("the item is no longer this instance's");
    }
    let bytes = listBytes([...this.claims.keys()]);
    let left = 0;
    for (const item of wanted.difference(this.claims)) {
      const more = listBytes([item]) - 1;
      if (bytes + more > MAX_LIST_BYTES + 1) left++;
      else {
        bytes += more;
        this.options.start(item, this.claims.getOrInsert(item, new AbortController()).signal);
      }
    }
    if (left === 0) return;
    const limit = `one instance can own ${MAX_LIST_BYTES} bytes of items: start more instances, or use shorter keys`;
    this.options.outageLog.failed(new QuorateError("refused", `${left} items have no owner, because ${limit}`));
  }

  private text(): string {
    const { items } = this.options;
    const published: Published = { claims: [...this.claims.keys()], items: "prefix" in items ? undefined : items };
    return JSON.stringify(published);
  }

  /**
   * Logs an outage or a refusal, and pauses before the next attempt. Neither may end the call, because all instances
   * meet the same problem, and nobody would be left once it is solved.
   */
  private async pauseAfter(error: unknown, signal: AbortSignal): Promise<void> {
    if (!(error instanceof QuorateError) || error instanceof NoCluster) throw error;
    if (signal.aborted) return;
    if (error.code !== "lost") this.options.outageLog.failed(error);
    await pause(error.code === "refused" ? REFUSED_MS : RETRY_MS, { signal });
  }
}

/** Reads a member's key. Returns undefined for a stray key, which must not be given a share. */
function memberIn(text: string): Member | undefined {
  try {
    const { claims, items }: Published = JSON.parse(text);
    return Array.isArray(claims) ? { claims: new Set(claims), items: items && new Set(items) } : undefined;
  } catch {
    return undefined;
  }
}
