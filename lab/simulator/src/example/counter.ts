/** The smallest durable process: the example of the packages' READMEs. */

// region: counter
import type { Context, Process, RequestId, VocabularyOf } from "@quorate/kernel";

export type CounterVocabulary = VocabularyOf<{ Record: number; Request: number; Response: number }>;

export class Counter implements Process<CounterVocabulary> {
  total = 0;

  recover(amount: number): void {
    this.total += amount;
  }
  onStart(): void {}
  onMessage(): void {}

  onRequest(ctx: Context<CounterVocabulary>, id: RequestId, amount: number): void {
    this.total += amount;
    ctx.persist(amount);
    ctx.reply(id, this.total); // Sent once the record is durable.
  }
}
// endregion
