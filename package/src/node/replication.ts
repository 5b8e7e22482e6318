/**
 * One machine of `replicate` on one instance. A command passes through these parts:
 *
 *     Caller ──request──▶ Runner on the leader ──proposal──▶ log ──▶ JsonMachine on every instance ──receipt──▶ Caller
 */

import { createHash } from "node:crypto";

import { QuorateError } from "@quorate/client";
import { type Group, HostError } from "@quorate/host";
import type { RunningNode } from "@quorate/server";

import { Caller } from "./caller.ts";
import { ChangeListeners } from "./change-events.ts";
import type { Message, Request, Send } from "./forwarding.ts";
import { JsonMachine } from "./json-machine.ts";
import { type CheckedMachine, readState } from "./machine.ts";
import { Runner } from "./runner.ts";

export interface ReplicationOptions {
  /** The id of the machine's group. */
  readonly id: number;
  readonly name: string;
  /** The name of this instance. */
  readonly self: string;
  readonly machine: CheckedMachine;
  readonly listeners: ChangeListeners;
}

export class Replication {
  readonly caller: Caller;
  private readonly options: ReplicationOptions;
  private readonly send: Send;
  /** Differs between instances whose `apply` has another source text or version. */
  private readonly release: string;
  private readonly state: JsonMachine;
  private readonly runner: Runner;
  private readonly group: Group<boolean>;
  /** The request that this instance has last sent to the leader. */
  private forwarded: Request | undefined;

  /** Adds the machine to a node that has not started. */
  constructor(node: RunningNode, send: Send, options: ReplicationOptions) {
    const { id, name, self, machine, listeners } = options;
    this.options = options;
    this.send = send;
    this.release = createHash("sha256")
      .update(`${machine.version} ${String(machine.apply)}`)
      .digest("base64")
      .slice(0, 12);
    this.state = new JsonMachine((event) => {
      listeners.onEvent(event, this.state.head.root);
      this.runner.onEvent(event);
      if (event.type === "restored" || event.proposal.from === self) this.caller.wake();
    });
    this.group = node.replicate({ id, name, machine: this.state });
    this.runner = new Runner(machine, {
      head: () => this.state.head,
      propose: (proposal) => this.group.execute(proposal),
    });
    this.caller = new Caller({
      receipt: () => this.state.head.receipts.get(self),
      send: (request) => this.submit({ ...request, from: self, release: this.release }),
    });
    this.group.listen(({ type }) => {
      if (type === "role") queueMicrotask(() => this.caller.resend());
    });
  }

  async read(select?: (state: unknown) => unknown): Promise<unknown> {
    await this.group.read("linearizable").catch((error: unknown) => {
      throw error instanceof HostError ? new QuorateError("unavailable", error.message) : error;
    });
    return readState(this.options.machine, this.state.head.root, select);
  }

  onMessage(message: Message): void {
    if (message.type === "declined") {
      if (message.id === this.forwarded?.id) this.runner.run(this.forwarded, true);
      return;
    }
    // The sender repeats its request when it learns of the new leader.
    if (this.group.log.leader !== this.options.self) return;
    const { request, machine } = message;
    // During a rolling upgrade, this instance's code may not know the commands of the other one.
    if (request.release === this.release) this.runner.run(request, false);
    else this.send(request.from, { type: "declined", machine, id: request.id });
  }

  private submit(request: Request): boolean {
    const { leader } = this.group.log;
    if (leader === undefined) return false;
    if (leader === this.options.self) this.runner.run(request, false);
    else {
      this.forwarded = request;
      this.send(leader, { type: "run", machine: this.options.name, request });
    }
    return true;
  }
}
