/**
 * A simulated machine, which is what the lab calls a node. It starts and stops the node that its {@link Site}
 * describes, and stands for the hardware under it. The machine's id is the node's address.
 */

import {
  type Context,
  MalformedInput,
  type NodeId,
  type Position,
  type Process,
  Random,
  type RequestId,
} from "@quorate/kernel";

import { type Hardware, Host, type Software } from "./host.ts";
import type { Site } from "./site.ts";
import type { Frame, MachineRequest, MachineVocabulary } from "./vocabulary.ts";

type Ctx = Context<MachineVocabulary>;

/** What all machines of a run share. */
export interface World extends Software {
  /** Returns the time of day. */
  wallMs(): number;
  /** Registers a start of the node at `site`, and returns a number that no other start has. */
  countStart(site: Site): number;
}

export class Machine implements Process<MachineVocabulary> {
  /** The running node, if there is one. */
  host: Host | undefined;
  private readonly site: Site;
  private readonly world: World;
  /** The context of the present step. */
  private ctx!: Ctx;
  private unsynced: { readonly position: Position; keep(): void }[] = [];

  constructor(site: Site, world: World) {
    this.site = site;
    this.world = world;
  }

  /** A crash may keep records that were not yet known to be durable, so the volume gets those now. */
  recover({ run, count, stored }: MachineVocabulary["Record"]): void {
    this.site.volume.keep(run, count, stored);
  }

  onStart(ctx: Ctx): void {
    this.ctx = ctx;
    this.host = undefined;
    const { settings, volume, isOn } = this.site;
    if (settings === undefined || !isOn) return;
    const start = this.world.countStart(this.site);
    const run = `r${start}`;
    volume.open(run);
    this.host = new Host({ run, settings, volume, wallMs: this.world.wallMs() }, this.world, this.hardware(run, start));
    this.host.start();
  }

  onMessage(ctx: Ctx, from: NodeId, frame: Frame): void {
    this.ctx = ctx;
    try {
      this.host?.receive(from, frame);
    } catch (error) {
      if (!(error instanceof MalformedInput && this.site.mayMeetFork)) throw error;
    }
  }

  onTimer(ctx: Ctx, timer: string): void {
    this.ctx = ctx;
    const { host } = this;
    if (host !== undefined && timer.startsWith(`${host.run} `)) host.onTimer(timer.slice(host.run.length + 1));
  }

  onRequest(ctx: Ctx, id: RequestId, request: MachineRequest): void {
    this.ctx = ctx;
    if (request.type === "restart") this.onStart(ctx);
    else if (request.type === "log") this.host?.ask(request.group, id, request.request);
    else this.host?.tell({ type: request.type });
  }

  onDurable(ctx: Ctx, position: Position): void {
    this.ctx = ctx;
    while ((this.unsynced[0]?.position ?? Infinity) <= position) this.unsynced.shift()!.keep();
    this.host?.onDurable(position);
  }

  onIdle(ctx: Ctx): void {
    this.ctx = ctx;
    this.host?.onIdle();
  }

  private hardware(run: string, start: number): Hardware {
    // The shrinker replaces the lab's choices by 0. Random ids must differ even then, so the start's number goes into
    // them.
    const random = new Random(start * 0x1_0000 + this.ctx.choose(0x1_0000));
    const { volume } = this.site;
    let count = 0;
    return {
      now: () => this.ctx.now,
      choose: (among) => random.below(among),
      send: (address, frame) => this.ctx.sendEagerly(this.site.detours.get(address) ?? address, frame),
      answer: (machine, frame) => this.ctx.sendEagerly(machine, frame),
      persist: (stored) => {
        const record = { run, count: ++count, stored };
        const position = this.ctx.persist(record);
        this.unsynced.push({ position, keep: () => volume.keep(run, record.count, stored) });
        return position;
      },
      setTimer: (timer, delayMs, jitterMs) => this.ctx.setTimer(`${run} ${timer}`, delayMs, jitterMs),
      cancelTimer: (timer) => this.ctx.cancelTimer(`${run} ${timer}`),
      reply: (id, response) => this.ctx.replyEagerly(id, response),
      output: (value) => this.ctx.outputEagerly(value),
    };
  }
}
