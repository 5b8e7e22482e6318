/** Keeps a client's session alive by sending KeepAlives, and reports changes of its state. */

import {
  type HandleEvent,
  longestHoldMs,
  Session,
  type SessionSettings,
  type SessionState,
} from "@quorate/chubby-protocol";

import type { SuspendAwareClock } from "./clock.ts";
import type { JsonAnswer, MasterClient } from "./master-client.ts";

/**
 * A change in the state of a client's session.
 *
 * - `jeopardy`: the lease has expired and no master answers. Locks may be lost.
 * - `safe`: a master has renewed the lease after all, and the locks are held again.
 * - `expired`: the session is over, and its locks and handles with it.
 * - `failover`: there is a new master. Events may have been lost.
 */
export type SessionEvent = "jeopardy" | "safe" | "expired" | "failover";

export interface SessionListener {
  readonly onSession: (event: SessionEvent) => void;
  readonly onHandle: (event: HandleEvent) => void;
  /** Ends each held lock whose sequencer is not valid. The lease is not renewed until this has finished. */
  readonly checkLocks: (isValid: (sequencer: string) => Promise<boolean>) => Promise<unknown>;
}

/**
 * The master deliberately holds some calls, such as KeepAlives, before it answers. The client's timeout is that holding
 * time plus this margin.
 */
export const ANSWER_MS = 1000;

/**
 * How long `close` keeps trying to end the session. This must outlast an election. Otherwise the new master would renew
 * the abandoned session, and its locks would stay held until the lease expired. Changes to any file could be delayed
 * for that long too.
 */
const CLOSE_MS = 3000;

/** How long `begin` keeps starting new attempts. An attempt that has started may take longer. */
const BEGIN_MS = 50;

/** Longest interval between two checks of the session's state. */
const MAX_WAIT_MS = 1000;

export class LiveSession {
  readonly session: Session;
  /** How often an `open` was repeated in this session. */
  retries = 0;
  /** Turns false if a node of an earlier release refuses `openAndAcquire`. The next master is asked again. */
  canOpenAndAcquire = true;
  isClosed = false;
  private readonly master: MasterClient;
  private readonly settings: SessionSettings;
  private readonly clock: SuspendAwareClock;
  private readonly listener: SessionListener;
  private state: SessionState = "valid";
  private timer: NodeJS.Timeout | undefined;

  /**
   * Begins a session at the master, and starts sending KeepAlives.
   * @throws ChubbyError if no master answers within {@link BEGIN_MS}.
   */
  static async begin(
    master: MasterClient,
    settings: SessionSettings,
    clock: SuspendAwareClock,
    listener: SessionListener,
  ): Promise<LiveSession> {
    let sentAt = 0;
    const request = () => {
      sentAt = clock.now();
      return { body: {}, waitMs: settings.leaseMs };
    };
    const answer = await master.call("begin", BEGIN_MS, request);
    if (answer.type !== "begun") throw new Error(`unexpected response to begin: ${answer.type}`);
    return new LiveSession(new Session(answer, sentAt, settings), master, settings, clock, listener);
  }

  private constructor(
    session: Session,
    master: MasterClient,
    settings: SessionSettings,
    clock: SuspendAwareClock,
    listener: SessionListener,
  ) {
    this.session = session;
    this.master = master;
    this.settings = settings;
    this.clock = clock;
    this.listener = listener;
    this.observe();
    void this.renew();
  }

  get name(): string {
    return this.session.name;
  }

  /** Whether the lease is valid now. */
  get isValid(): boolean {
    return !this.isClosed && this.session.state(this.clock.now()) === "valid";
  }

  get hasExpired(): boolean {
    return this.isClosed || this.session.state(this.clock.now()) === "expired";
  }

  /** Marks the session as expired, because the master has reported that or the client has given it up. */
  expire(): void {
    this.session.expire();
    this.observe();
  }

  /** Ends the session. If no master answers within {@link CLOSE_MS}, the session expires with its lease. */
  async close(): Promise<void> {
    this.isClosed = true;
    clearTimeout(this.timer);
    const request = { body: { session: this.name }, waitMs: ANSWER_MS };
    await this.master.call("end", CLOSE_MS, () => request).catch(() => {});
  }

  /** Repeats a call until a master answers it. It fails if the session expires first. */
  private ask(name: string, body: () => object): Promise<JsonAnswer> {
    return this.master.call(name, Infinity, () => {
      if (this.hasExpired) throw new Error("the session has expired");
      return { body: body(), waitMs: longestHoldMs(this.settings) + ANSWER_MS };
    });
  }

  private async check(sequencer: string): Promise<boolean> {
    const answer = await this.ask("check", () => ({ sequencer }));
    return answer.type === "checked" && answer.isValid;
  }

  private async renew(): Promise<void> {
    let sentAt = 0;
    const keepAlive = () => {
      sentAt = this.clock.now();
      const { type: _, ...body } = this.session.keepAlive(sentAt);
      return body;
    };
    while (!this.hasExpired) {
      try {
        const answer = await this.ask("keepAlive", keepAlive);
        if (answer.type === "renewed") {
          const events = this.session.renewed(this.clock.now(), sentAt, answer);
          // Deliver the events first, so that a lock that was broken during a jeopardy is not resumed.
          for (const event of events) this.listener.onHandle(event);
          this.observe();
        } else if (answer.type === "failover") {
          this.session.follow(answer.epoch);
          this.canOpenAndAcquire = true;
          this.listener.onSession("failover");
          // An operator may have broken a lock, and the old master may have failed before reporting that. A renewed
          // lease would vouch for that lock, so ask the new master about each lock before the next KeepAlive.
          await this.listener.checkLocks((sequencer) => this.check(sequencer));
        }
      } catch {
        // The master has ended the session, or the grace period is over.
        if (!this.isClosed) this.expire();
      }
    }
  }

  /** Tells the listener if the session's state has changed, and sets a timer for the next check. */
  private observe(): void {
    clearTimeout(this.timer);
    if (this.isClosed) return;
    const now = this.clock.now();
    const state = this.session.state(now);
    const before = this.state;
    this.state = state;
    // An expiry is final. If a late renewal revived the session, the cell would keep locks that this client has ended.
    if (state === "expired") this.session.expire();
    else {
      // Keep each timer short, because timers stand still while the machine is suspended.
      const waitMs = Math.min(MAX_WAIT_MS, Math.ceil(this.session.remainingMs(now)) + 1);
      this.timer = setTimeout(() => this.observe(), waitMs);
      this.timer.unref();
    }
    if (state !== before) this.listener.onSession(state === "valid" ? "safe" : state);
  }
}
