/**
 * An example of a process that embeds two other processes, both instances of `Maximum`.
 * `docs/internals/adding-a-protocol.md` explains it.
 */

import {
  type Context,
  Embedded,
  type Embedding,
  type NodeId,
  type Process,
  type RequestId,
  type VocabularyOf,
} from "@quorate/kernel";

import { Maximum, type MaximumVocabulary, type Message, type Record } from "./maximum.ts";

// region: vocabulary
export type Kind = "software" | "settings";

/** The newest version of each kind that runs anywhere in a fleet. */
export interface Versions {
  readonly software: number;
  readonly settings: number;
}

export type FleetVocabulary = VocabularyOf<{
  Message: { readonly kind: Kind; readonly message: Message };
  Timer: `${Kind}:${MaximumVocabulary["Timer"]}`;
  Record: { readonly kind: Kind; readonly record: Record };
  Request: Versions;
  Response: Versions;
  Note: { readonly kind: Kind; readonly note: MaximumVocabulary["Note"] };
}>;
// endregion

// region: whole
type Ctx = Context<FleetVocabulary>;

export class Fleet implements Process<FleetVocabulary> {
  readonly software: Maximum;
  readonly settings: Maximum;

  constructor(peers: readonly NodeId[]) {
    this.software = new Maximum(peers);
    this.settings = new Maximum(peers);
  }

  recover({ kind, record }: FleetVocabulary["Record"]): void {
    this[kind].recover(record);
  }

  onStart(ctx: Ctx): void {
    this.software.onStart(this.below(ctx, "software"));
    this.settings.onStart(this.below(ctx, "settings"));
  }

  onMessage(ctx: Ctx, from: NodeId, { kind, message }: FleetVocabulary["Message"]): void {
    this[kind].onMessage(this.below(ctx, kind), from, message);
  }

  onTimer(ctx: Ctx, timer: FleetVocabulary["Timer"]): void {
    const kind = timer === "software:gossip" ? "software" : "settings";
    this[kind].onTimer(this.below(ctx, kind));
  }

  /** Both parts receive the versions. The response waits for the records of both (K4). */
  onRequest(ctx: Ctx, id: RequestId, { software, settings }: Versions): void {
    const raise = "raise" as const;
    this.software.onRequest(this.below(ctx, "software"), id, { type: raise, value: software });
    this.settings.onRequest(this.below(ctx, "settings"), id, { type: raise, value: settings });
    ctx.reply(id, { software: this.software.value, settings: this.settings.value });
  }

  /** The records of both parts, since a checkpoint replaces the whole log. */
  image(): readonly FleetVocabulary["Record"][] {
    return (["software", "settings"] as const).flatMap((kind) =>
      this[kind].image().map((record) => ({ kind, record })),
    );
  }

  private below(ctx: Ctx, kind: Kind): Context<MaximumVocabulary> {
    return new Embedded<FleetVocabulary, MaximumVocabulary>(ctx, new Wrapping(this, kind));
  }
}
// endregion

// region: wrapping
class Wrapping implements Embedding<FleetVocabulary, MaximumVocabulary> {
  private readonly fleet: Fleet;
  private readonly kind: Kind;

  constructor(fleet: Fleet, kind: Kind) {
    this.fleet = fleet;
    this.kind = kind;
  }

  message(message: Message): FleetVocabulary["Message"] {
    return { kind: this.kind, message };
  }

  timer(timer: MaximumVocabulary["Timer"]): FleetVocabulary["Timer"] {
    return `${this.kind}:${timer}`;
  }

  record(record: Record): FleetVocabulary["Record"] {
    return { kind: this.kind, record };
  }

  note(note: MaximumVocabulary["Note"]): FleetVocabulary["Note"] {
    return { kind: this.kind, note };
  }

  reply(): void {
    // `onRequest` replies for both parts.
  }

  output(): void {
    // A maximum has no outputs.
  }

  checkpoint(ctx: Ctx): void {
    ctx.checkpoint(this.fleet.image());
  }
}
// endregion
