/**
 * A comparison runs several protocols side by side with the same seed, the same client operations and the same faults.
 * A fault targets a role, such as the leader, because each protocol may elect a different node.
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
  /** What these protocols call the node that receives client operations, such as "leader" or "coordinator". */
  readonly leader: string;
  readonly operation: string;
  /** The first action of a new comparison, for protocols that would otherwise sit idle. */
  readonly opening?: Action;
  /**
   * The label of the table row that shows how long service was interrupted. `isInterrupted` decides which moments
   * count. It is given the tone of the status headline at that moment, such as "good" or "waiting".
   */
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

/** An action that is applied to all protocols at the same moment. */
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

/** Matches a comparison as it is written in a URL, such as `logs,seed=7,until=900,do=300.ask~600.crash`. */
const LINE = /^([a-z]+)(?:,seed=(\d{1,9}))?(?:,until=(\d{1,7}))?(?:,do=((?:\d{1,7}\.[a-z]+~?)+))?$/;

export class Comparison {
  readonly group: Group;
  readonly seed: number;
  readonly sessions: readonly Session[];
  private done: readonly Done[] = [];

  private constructor(group: Group, seed: number, sessions: readonly Session[]) {
    this.group = group;
    this.seed = seed;
    this.sessions = sessions;
  }

  /**
   * Restores a comparison from its form in a URL.
   * @throws RunError if the text does not have the format of {@link line}.
   */
  static async open(line: string): Promise<Comparison> {
    const [, name, seed = "1", until = "0", actions = ""] = LINE.exec(line) ?? [];
    const group = GROUPS.find((each) => each.name === name);
    if (group === undefined) throw new RunError(`"${line}" names no group of protocols, or has a malformed action`);
    const displays = await Promise.all(group.protocols.map(loadDisplay));
    const runs = displays.map((display) => {
      return new Session(display!, newRun(display!, Number(seed), { nodes: 5 }));
    });
    const comparison = new Comparison(group, Number(seed), runs);
    for (const token of actions.split("~").filter((each) => each !== "")) {
      const [atMs, action = ""] = token.split(".");
      if (!Object.hasOwn(ACTIONS, action)) throw new RunError(`there is no action ${action}`);
      comparison.seek(Number(atMs) - 1);
      // The cast is safe because `action` was just found in `ACTIONS`.
      comparison.perform(action as Action);
    }
    comparison.seek(Number(until));
    return comparison;
  }

  /** Encodes the comparison, up to the moment on screen, for use in a URL. */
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

  /** The times at which an action was applied to all protocols. The slider marks them. */
  get majorTimes(): readonly number[] {
    return this.done.map(({ atMs }) => atMs);
  }

  seek(ms: number): void {
    for (const session of this.sessions) session.seek(ms);
    // If one protocol stopped early because it violated an invariant, rewind the others to the same moment.
    if (this.endMs < ms) for (const session of this.sessions) session.seek(this.endMs);
  }

  /** Shows the next moment at which something happens in one of the protocols. */
  step(): void {
    const { nowMs } = this;
    this.seek(Math.min(...this.sessions.map(({ recording }) => recording.nextAfter(nowMs))));
  }

  /** Applies an action to all protocols right after the moment on screen, and discards all later actions. */
  perform(action: Action): void {
    const { nowMs } = this;
    for (const session of this.sessions) ACTIONS[action](session);
    const earlier = this.done.filter(({ atMs }) => atMs <= nowMs);
    this.done = [...earlier, { atMs: this.nowMs, action }];
  }
}
