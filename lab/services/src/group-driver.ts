/**
 * Connects a replica to its `Group` inside a simulated node. Messages, records and timers go to the simulator.
 * Responses and outputs call the gateway in the middle of the replica's step, as they do in production. Any request
 * that they cause waits until that step has ended (K1).
 */

import type { ReplicaOutput, ReplicaRequest, ReplicaResponse } from "@quorate/consensus";
import { type Context, HeldEffects, type Position, type Process, type RequestId } from "@quorate/kernel";
import { ForwardingContext } from "@quorate/lab";
import type { Turn } from "@quorate/net";

import { guarded } from "./errors.ts";
import type { GroupVocabulary, NodeVocabulary } from "./vocabulary.ts";

type Response = ReplicaResponse<unknown>;

export class GroupDriver extends ForwardingContext<GroupVocabulary> {
  private readonly replica: Process<GroupVocabulary>;
  private readonly turn: Turn;
  private readonly onOutput: (output: ReplicaOutput) => void;
  private readonly pending = new Map<RequestId, (response: Response) => void>();
  /** The step that is running, followed by the steps that are queued behind it. */
  private readonly steps: (() => void)[] = [];
  private readonly held = new HeldEffects<{ position: Position; effect: () => void }>();
  private requests = 0;
  private persisted: Position = 0;
  private durable: Position = 0;
  private isIdleDue = false;

  constructor(
    ctx: Context<NodeVocabulary>,
    replica: Process<GroupVocabulary>,
    turn: Turn,
    onOutput: (output: ReplicaOutput) => void,
  ) {
    // The cast is safe because the two context types differ only in the effects that this class handles itself, such as
    // responses and outputs.
    super(ctx as unknown as Context<GroupVocabulary>);
    this.replica = replica;
    this.turn = turn;
    this.onOutput = onOutput;
  }

  request(request: ReplicaRequest, onResponse: (response: Response) => void): RequestId {
    const id = ++this.requests;
    this.pending.set(id, onResponse);
    this.step(() => this.replica.onRequest?.(this, id, request));
    return id;
  }

  /** Runs one of the replica's handlers, and schedules its `onIdle` for the end of the turn. */
  step(handler: () => void): void {
    if (!this.isIdleDue) {
      this.isIdleDue = true;
      this.turn.whenDrained(() => {
        this.isIdleDue = false;
        this.runSerially(() => this.replica.onIdle?.(this));
      });
    }
    this.runSerially(handler);
  }

  onDurable(position: Position): void {
    this.durable = position;
    this.runSerially(() => {
      for (const { effect } of this.held.release(position)) effect();
    });
    this.step(() => this.replica.onDurable?.(this, position));
  }

  override persist(record: GroupVocabulary["Record"]): Position {
    this.persisted = super.persist(record);
    return this.persisted;
  }

  override reply(id: RequestId, response: Response): void {
    this.whenDurable(() => this.replyEagerly(id, response));
  }

  override replyEagerly(id: RequestId, response: Response): void {
    const onResponse = this.pending.get(id);
    this.pending.delete(id);
    guarded(() => onResponse?.(response));
  }

  override output(output: ReplicaOutput): void {
    this.whenDurable(() => this.onOutput(output));
  }

  override outputEagerly(output: ReplicaOutput): void {
    this.onOutput(output);
  }

  private whenDurable(effect: () => void): void {
    if (this.durable >= this.persisted) effect();
    else this.held.hold({ position: this.persisted, effect });
  }

  private runSerially(handler: () => void): void {
    const { steps } = this;
    if (steps.push(handler) > 1) return;
    for (const step of steps) step();
    steps.length = 0;
  }
}
