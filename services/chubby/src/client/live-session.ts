/** A session with its KeepAlives. */

import {
  type HandleEvent,
  longestHoldMs,
  Session,
  type SessionSettings,
  type SessionState,
} from "@quorate/locks";

import type { WakingClock } from "./clock.ts";
import type { MasterClient } from "./master-client.ts";

/**
 * - `jeopardy`: the lease is over; no master answers. Locks may be lost.
 * - `safe`: a master has renewed the lease after all.
 * - `expired`: the session is over, with its locks and handles.
 * - `failover`: there is a new master; events may have been lost.
 */
export type SessionEvent = "jeopardy" | "safe" | "expired" | "failover";

export interface SessionListener {
  readonly onSession: (event: SessionEvent) => void;
  readonly onHandle: (event: HandleEvent) => void;
}

/** An answer may take this much longer than the master waits with it. */
export const ANSWER_MS = 1000;

/**
 * Time to end a session, longer than an election. The next master would renew a session that was not ended: its locks
 * would stay, and changes in the whole cell would wait for its lease.
 */
const CLOSE_MS = 3000;

/** Between two looks at the state of the session. */
const MOST_WAIT_MS = 1000;

export class LiveSession {
  readonly session: Session;
  /** How often an `open` was repeated in this session. */
  retries = 0;
  private readonly master: MasterClient;
  private readonly settings: SessionSettings;
  private readonly clock: WakingClock;
  private readonly listener: SessionListener;
  private state: SessionState = "valid";
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  /** @throws ChubbyError if no master answers within `patienceMs`. */
  static async begin(
    master: MasterClient,
    settings: SessionSettings,
    clock: WakingClock,
    patienceMs: number,
    listener: SessionListener,
  ): Promise<LiveSession> {
    const deadline = clock.now() + patienceMs;
    for (;;) {
      const sentAt = clock.now();
      const answer = await master.ask("begin", {}, settings.leaseMs);
      if (answer.type === "begun") {
        const session = new Session(answer, sentAt, settings);
        return new LiveSession(session, master, settings, clock, listener);
      }
      if (clock.now() > deadline) throw master.unreachable();
      await master.rest();
    }
  }

  private constructor(
    session: Session,
    master: MasterClient,
    settings: SessionSettings,
    clock: WakingClock,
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

  /** The master has reported that the session has expired, or the client ends it. */
  expire(): void {
    this.session.expire();
    this.observe();
  }

  /** Ends the session. If no master answers within {@link CLOSE_MS}, the session expires with its lease. */
  async close(): Promise<void> {
    this.isClosed = true;
    clearTimeout(this.timer);
    const deadline = this.clock.now() + CLOSE_MS;
    while (this.clock.now() < deadline) {
      const asked = this.master.ask("end", { session: this.name }, ANSWER_MS);
      const answer = await asked.catch(() => undefined);
      if (answer?.type !== "notMaster") return;
      await this.master.rest();
    }
  }

  private async renew(): Promise<void> {
    const waitMs = longestHoldMs(this.settings) + ANSWER_MS;
    while (!this.hasExpired) {
      const sentAt = this.clock.now();
      const { type, ...body } = this.session.keepAlive(sentAt);
      try {
        const answer = await this.master.ask(type, body, waitMs);
        if (answer.type === "renewed") {
          const events = this.session.renewed(this.clock.now(), sentAt, answer);
          this.observe();
          for (const event of events) this.listener.onHandle(event);
        } else if (answer.type === "failover") {
          this.session.follow(answer.epoch);
          this.listener.onSession("failover");
        } else await this.master.rest();
      } catch {
        // The master refuses, since it has ended the session.
        if (!this.isClosed) this.expire();
      }
    }
  }

  /** Reports changes of the state, and sets a timer for the next one. */
  private observe(): void {
    clearTimeout(this.timer);
    if (this.isClosed) return;
    const now = this.clock.now();
    const state = this.session.state(now);
    const before = this.state;
    this.state = state;
    if (state !== "expired") {
      // Timers stand still while the machine is suspended, so none runs for long.
      const waitMs = Math.min(MOST_WAIT_MS, Math.ceil(this.session.remainingMs(now)) + 1);
      this.timer = setTimeout(() => this.observe(), waitMs);
      this.timer.unref();
    }
    if (state !== before) this.listener.onSession(state === "valid" ? "safe" : state);
  }
}
