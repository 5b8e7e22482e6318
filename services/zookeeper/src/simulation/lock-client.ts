/**
 * A client that runs two recipes from the ZooKeeper paper (Hunt et al. 2010, §2.4). For group membership, it keeps an
 * ephemeral node below `/members`. For the lock without herd effect, it creates an ephemeral, sequential node below
 * `/lock`. It holds the lock while that node has the lowest number, and otherwise watches the node before it.
 *
 * Each decision starts by listing the lock's children, so a lost reply or a lost watch only repeats a step.
 */

import type { NodeId } from "@quorate/kernel";

import { readChildren } from "../client/replies.ts";
import { create, EPHEMERAL, type Operation, read, remove, SEQUENTIAL } from "../client/requests.ts";
import { Code } from "../state/errors.ts";
import { ClientSession, type SessionEvent } from "./client-session.ts";
import type { Run } from "./history.ts";

export const COMMANDS = ["lock", "unlock", "pause", "resume"] as const;
export type Command = (typeof COMMANDS)[number];

export type ClientEvent =
  | SessionEvent
  | { readonly type: "lock" | "unlock" | "acquired" }
  | { readonly type: "waiting"; readonly path: string };

/** What a client believes about itself. Its session may have expired since. */
export interface ClientState {
  readonly name: string;
  /** The session id, or 0 without a session. */
  readonly session: number;
  readonly server: NodeId | undefined;
  readonly lock: "unwanted" | "wanted" | "held";
  readonly isPaused: boolean;
}

const LOCK = "/lock";
const MEMBERS = "/members";
/** Digits of the number that the server appends to the name of a sequential node. */
const DIGITS = 10;

export class LockClient {
  readonly name: string;
  readonly session: ClientSession;
  lock: ClientState["lock"] = "unwanted";
  /** Called after each change of {@link state}. */
  readonly listeners: ((event: ClientEvent) => void)[] = [];
  /** The nodes that this session has yet to create, in order. */
  private missing: readonly Operation[] = [];
  /** Whether the children of the lock must be read again. */
  private isOutdated = false;

  /** @param index - Determines the client's name: 0 is `A`, 1 is `B`, and so on. */
  constructor(run: Run, index: number) {
    this.name = String.fromCharCode("A".charCodeAt(0) + index);
    this.session = new ClientSession(run, index, (event) => this.onEvent(event));
  }

  get state(): ClientState {
    const { name, lock, session } = this;
    return { name, lock, session: session.id, server: session.server, isPaused: session.isPaused };
  }

  perform(command: Command): void {
    if (command === "pause" || command === "resume") return this.session[command]();
    if (command === "unlock") this.lock = "unwanted";
    else if (this.lock === "unwanted") this.lock = "wanted";
    this.isOutdated = true;
    this.report({ type: command });
    this.proceed();
  }

  private onEvent(event: SessionEvent): void {
    if (event.type === "expired") this.lock = "unwanted";
    if (event.type === "opened") {
      const member = create(`${MEMBERS}/${this.name}`, { flags: EPHEMERAL });
      this.missing = [create(MEMBERS), create(LOCK), member];
      this.isOutdated = true;
    }
    this.isOutdated ||= event.type === "notified" || event.type === "reconnected";
    this.report(event);
    this.proceed();
  }

  /** Sends the next request, if one is necessary and possible. */
  private proceed(): void {
    const { session, missing } = this;
    if (!session.isReady) return;
    if (missing.length > 0) {
      return session.request(missing[0]!, () => {
        this.missing = missing.slice(1);
        this.proceed();
      });
    }
    if (!this.isOutdated) return;
    this.isOutdated = false;
    session.request(read("getChildren2", LOCK), ({ code, body }) => {
      if (code === Code.ok) this.decide(readChildren(body));
      this.proceed();
    });
  }

  private decide(children: readonly string[]): void {
    const queue = children.toSorted((a, b) => Number(a.slice(-DIGITS)) - Number(b.slice(-DIGITS)));
    const prefix = `${this.name}-`;
    const place = queue.findIndex((child) => child.startsWith(prefix));
    if (this.lock === "unwanted") {
      if (place >= 0) this.change(remove(`${LOCK}/${queue[place]}`));
    } else if (place < 0) {
      this.change(create(`${LOCK}/${prefix}`, { flags: EPHEMERAL | SEQUENTIAL }));
    } else if (place > 0) this.watch(`${LOCK}/${queue[place - 1]}`);
    else this.acquire();
  }

  private change(operation: Operation): void {
    this.isOutdated = true;
    this.session.request(operation, () => this.proceed());
  }

  /**
   * Watches the node that is just ahead in the lock's queue. It uses `getData` rather than `exists`, which would leave
   * a useless watch if the node is already gone.
   */
  private watch(path: string): void {
    this.session.request(read("getData", path, true), ({ code }) => {
      if (code === Code.ok) this.report({ type: "waiting", path });
      else this.isOutdated = true;
      this.proceed();
    });
  }

  private acquire(): void {
    if (this.lock !== "wanted") return;
    this.lock = "held";
    this.report({ type: "acquired" });
  }

  private report(event: ClientEvent): void {
    for (const listener of this.listeners) listener(event);
  }
}
