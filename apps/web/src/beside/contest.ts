/**
 * Several protocols with the same seed, the same operations of clients and the same faults. Faults concern roles, such as
 * the leader, since each protocol may elect another node.
 */

import { RunError } from "@quorate/lab";

import { repairsOf } from "../play/repairs.ts";
import { newRun, Session } from "../play/session.ts";
import { loadDisplay } from "../protocols/catalogue.ts";
import type { Headline } from "../protocols/display.ts";

export interface Group {
  readonly name: string;
  readonly title: string;
  readonly protocols: readonly string[];
  /** The node that receives the operations. */
  readonly leader: string;
  readonly operation: string;
  /** What is done in a new contest, if nothing would move otherwise. */
  readonly opening?: Action;
  /** What is measured as an interruption, and the headlines that are one. */
  readonly interruption: string;
  readonly isInterrupted: (tone: Headline["tone"]) => boolean;
}

export const GROUPS: readonly Group[] = [
  {
    name: "logs",
    title: "Raft, Multi-Paxos, Zab",
    protocols: ["raft", "paxos", "zab"],
    leader: "leader",
    operation: "Write",
    interruption: "unable to commit",
    isInterrupted: (tone) => tone !== "good",
  },
  {
    name: "commit",
    title: "Two-phase and three-phase commit",
    protocols: ["two-phase", "three-phase"],
    leader: "coordinator",
    operation: "Transaction",
    opening: "ask",
    interruption: "blocked",
    isInterrupted: (tone) => tone === "bad",
  },
];

/** What is done to all protocols at the same time. */
export type Action = "ask" | "crash" | "isolate" | "repair";

const ACTIONS: { readonly [action in Action]: (session: Session) => void } = {
  ask(session) {
    const { display, frame } = session;
    const target = display.target(frame);
    if (target === undefined) session.act();
    else session.operate(display.operations[0]!, target);
  },
  crash(session) {
    const node = session.display.target(session.frame);
    session.act(...(node === undefined ? [] : [{ type: "crash", node } as const]));
  },
  isolate(session) {
    const node = session.display.target(session.frame);
    const side = node === undefined ? [] : [node];
    session.act(...side.map(() => ({ type: "partition", way: "both", side }) as const));
  },
  repair: (session) => session.act(...repairsOf(session.frame)),
};

interface Done {
  readonly atMs: number;
  readonly action: Action;
}

/** `logs,seed=7,until=900,do=300.ask~600.crash`. */
const LINE = /^([a-z]+)(?:,seed=(\d{1,9}))?(?:,until=(\d{1,7}))?(?:,do=((?:\d{1,7}\.[a-z]+~?)+))?$/;

export class Contest {
  readonly group: Group;
  readonly seed: number;
  readonly sessions: readonly Session[];
  private done: readonly Done[] = [];

  private constructor(group: Group, seed: number, sessions: readonly Session[]) {
    this.group = group;
    this.seed = seed;
    this.sessions = sessions;
  }

  /** @throws RunError for a line that {@link line} has not written. */
  static async open(line: string): Promise<Contest> {
    const [, name, seed = "1", until = "0", actions = ""] = LINE.exec(line) ?? [];
    const group = GROUPS.find((each) => each.name === name);
    if (group === undefined)
      throw new RunError(`"${line}" names no group of protocols, or has a malformed action`);
    const displays = await Promise.all(group.protocols.map(loadDisplay));
    const runs = displays.map((display) => {
      return new Session(display!, newRun(display!, Number(seed), { nodes: 5 }));
    });
    const contest = new Contest(group, Number(seed), runs);
    for (const token of actions.split("~").filter((each) => each !== "")) {
      const [atMs, action = ""] = token.split(".");
      if (!Object.hasOwn(ACTIONS, action)) throw new RunError(`there is no action ${action}`);
      contest.seek(Number(atMs) - 1);
      // As just checked.
      contest.perform(action as Action);
    }
    contest.seek(Number(until));
    return contest;
  }

  /** The contest up to the shown moment, for addresses. */
  get line(): string {
    const { group, seed, nowMs } = this;
    const done = this.done.filter(({ atMs }) => atMs <= nowMs);
    const actions = done.map(({ atMs, action }) => `${atMs}.${action}`).join("~");
    return `${group.name},seed=${seed},until=${Math.floor(nowMs)}${actions === "" ? "" : `,do=${actions}`}`;
  }

  get nowMs(): number {
    return this.sessions[0]!.nowMs;
  }

  get endMs(): number {
    return Math.min(...this.sessions.map(({ endMs }) => endMs));
  }

  get furthestMs(): number {
    return Math.min(this.sessions[0]!.furthestMs, this.endMs);
  }

  /** The times of the common actions. */
  get majorTimes(): readonly number[] {
    return this.done.map(({ atMs }) => atMs);
  }

  seek(ms: number): void {
    for (const session of this.sessions) session.seek(ms);
    // A violation in one protocol stops all of them.
    if (this.endMs < ms) for (const session of this.sessions) session.seek(this.endMs);
  }

  /** Shows the next moment at which something happens in one of the protocols. */
  step(): void {
    const { nowMs } = this;
    this.seek(Math.min(...this.sessions.map(({ recording }) => recording.nextAfter(nowMs))));
  }

  /** Does the same to all protocols right after the shown moment, and drops all later actions. */
  perform(action: Action): void {
    const { nowMs } = this;
    for (const session of this.sessions) ACTIONS[action](session);
    const earlier = this.done.filter(({ atMs }) => atMs <= nowMs);
    this.done = [...earlier, { atMs: this.nowMs, action }];
  }
}
