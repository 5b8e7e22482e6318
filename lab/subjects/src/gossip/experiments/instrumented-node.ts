/**
 * Wraps a node to count the messages that it sends, and to make it slow at times, as in the Lifeguard paper (§5). While
 * the node is slow, it neither sends nor receives; those messages wait until the slow phase ends. A periodic task, such
 * as probing, also stops at its first blocked send. Other timers, such as suspicion timeouts, still fire.
 */

import {
  type Context,
  Embedded,
  type Embedding,
  type NodeId,
  type Process,
  type RequestId,
  type Vocabulary,
} from "@quorate/kernel";

/** The wrapped node's types, plus the timers that begin and end a slow phase. */
export interface InstrumentedVocabulary<V extends Vocabulary> extends Vocabulary {
  Message: V["Message"];
  Timer: V["Timer"] | "slow" | "fast";
  Record: V["Record"];
  Request: V["Request"];
  Response: V["Response"];
  Output: V["Output"];
  Note: V["Note"];
}

/** Returns a packet's length in bytes, or "stream" for a message that is not sent as a packet and is not counted. */
export type SizeOf<V extends Vocabulary> = (message: V["Message"]) => number | "stream";

/** Slow and fast phases alternate from `fromMs` until `untilMs`. */
export interface SlowPhases {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly slowMs: number;
  readonly fastMs: number;
}

/**
 * Describes a node's periodic tasks ("loops"), such as probing. Each key is the timer that starts a task, and its value
 * lists the task's other timers. While the node is slow, a task that tries to send is blocked, and all its timers wait.
 */
export type Loops = { readonly [timer: string]: readonly string[] };

export class InstrumentedNode<V extends Vocabulary, P extends Process<V>>
  implements Process<InstrumentedVocabulary<V>>, Embedding<InstrumentedVocabulary<V>, V>
{
  readonly node: P;
  packets = 0;
  packetBytes = 0;

  private readonly sizeOf: SizeOf<V>;
  private readonly loops: Loops;
  private readonly phases: SlowPhases | undefined;
  private slow = false;
  private outbox: (readonly [to: NodeId, message: V["Message"]])[] = [];
  private inbox: (readonly [from: NodeId, message: V["Message"]])[] = [];
  /**
   * Timers that fired while their periodic task was blocked in a send. They are handled when the node stops being slow.
   */
  private stopped: V["Timer"][] = [];
  private readonly blocked: Set<string> = new Set();
  /** The periodic task (loop) whose timer is being handled, or `""` if there is none. */
  private loop = "";

  constructor(node: P, sizeOf: SizeOf<V>, loops: Loops = {}, phases?: SlowPhases) {
    this.node = node;
    this.sizeOf = sizeOf;
    this.loops = loops;
    this.phases = phases;
  }

  onStart(ctx: Context<InstrumentedVocabulary<V>>): void {
    if (this.phases !== undefined) ctx.setTimer("slow", this.phases.fromMs - ctx.now);
    this.node.onStart(new InstrumentedContext(ctx, this));
  }

  onMessage(ctx: Context<InstrumentedVocabulary<V>>, from: NodeId, message: V["Message"]): void {
    if (this.slow) this.inbox.push([from, message]);
    else this.node.onMessage(new InstrumentedContext(ctx, this), from, message);
  }

  onRequest(ctx: Context<InstrumentedVocabulary<V>>, id: RequestId, request: V["Request"]): void {
    this.node.onRequest?.(new InstrumentedContext(ctx, this), id, request);
  }

  onTimer(ctx: Context<InstrumentedVocabulary<V>>, timer: InstrumentedVocabulary<V>["Timer"]): void {
    if (timer === "slow") return this.beginSlowPhase(ctx);
    if (timer === "fast") return this.endSlowPhase(ctx);
    const loop = this.loopOf(timer);
    if (this.slow && this.blocked.has(loop)) {
      this.stopped.push(timer);
      return;
    }
    this.loop = loop;
    this.node.onTimer?.(new InstrumentedContext(ctx, this), timer);
    this.loop = "";
  }

  /** The loop that a timer belongs to; `""` for none. */
  private loopOf(timer: string): string {
    if (this.loops[timer] !== undefined) return timer;
    for (const loop in this.loops) if (this.loops[loop]!.includes(timer)) return loop;
    return "";
  }

  private beginSlowPhase(ctx: Context<InstrumentedVocabulary<V>>): void {
    const { phases } = this;
    if (phases === undefined || ctx.now >= phases.untilMs) return;
    this.slow = true;
    ctx.setTimer("fast", phases.slowMs);
  }

  private endSlowPhase(ctx: Context<InstrumentedVocabulary<V>>): void {
    const { outbox, stopped, inbox } = this;
    this.slow = false;
    this.blocked.clear();
    this.outbox = [];
    this.stopped = [];
    this.inbox = [];
    for (const [to, message] of outbox) this.sendFrom(ctx, to, message);
    const inner = new InstrumentedContext(ctx, this);
    // Handle the postponed timers and messages in a random interleaving, because a real node's periodic tasks and its
    // receiver resume concurrently.
    let [timers, messages] = [0, 0];
    while (timers < stopped.length || messages < inbox.length) {
      const left = stopped.length - timers + (inbox.length - messages);
      if (ctx.choose(left) < stopped.length - timers) {
        this.node.onTimer?.(inner, stopped[timers++]!);
      } else {
        const [from, message] = inbox[messages++]!;
        this.node.onMessage(inner, from, message);
      }
    }
    ctx.setTimer("slow", this.phases?.fastMs ?? 0);
  }

  /** Counts and sends a message, or blocks in a slow phase. */
  sendFrom(ctx: Context<InstrumentedVocabulary<V>>, to: NodeId, message: V["Message"]): void {
    if (this.slow) {
      if (this.loop !== "") this.blocked.add(this.loop);
      this.outbox.push([to, message]);
      return;
    }
    const size = this.sizeOf(message);
    if (size !== "stream") {
      this.packets++;
      this.packetBytes += size;
    }
    ctx.sendEagerly(to, message);
  }

  // The methods of `Embedding`, which pass on the wrapped node's effects (K8).

  message(message: V["Message"]): V["Message"] {
    return message;
  }

  timer(timer: V["Timer"]): V["Timer"] {
    return timer;
  }

  record(record: V["Record"]): V["Record"] {
    return record;
  }

  note(note: V["Note"]): V["Note"] {
    return note;
  }

  output(ctx: Context<InstrumentedVocabulary<V>>, output: V["Output"]): void {
    ctx.outputEagerly(output);
  }

  reply(ctx: Context<InstrumentedVocabulary<V>>, id: RequestId, response: V["Response"]): void {
    ctx.replyEagerly(id, response);
  }

  checkpoint(ctx: Context<InstrumentedVocabulary<V>>, records: Iterable<V["Record"]>): void {
    ctx.checkpoint(records);
  }
}

class InstrumentedContext<V extends Vocabulary, P extends Process<V>> extends Embedded<InstrumentedVocabulary<V>, V> {
  private readonly outer: Context<InstrumentedVocabulary<V>>;
  private readonly sender: InstrumentedNode<V, P>;

  constructor(outer: Context<InstrumentedVocabulary<V>>, sender: InstrumentedNode<V, P>) {
    super(outer, sender);
    this.outer = outer;
    this.sender = sender;
  }

  override send(to: NodeId, message: V["Message"]): void {
    this.sender.sendFrom(this.outer, to, message);
  }

  override sendEagerly(to: NodeId, message: V["Message"]): void {
    this.sender.sendFrom(this.outer, to, message);
  }
}
