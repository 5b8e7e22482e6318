/**
 * Keeps the most recent items of a growing sequence, which are numbered from 1. Checkers use it so that their memory
 * does not grow with the length of a run.
 */
export class BoundedHistory<T> {
  private readonly kept: number;
  private items: T[] = [];
  /** Number of items that were removed. */
  private before = 0;

  /** @param kept - The minimum number of items to keep. */
  constructor(kept: number) {
    this.kept = kept;
  }

  /**
   * Returns an empty history with the same capacity. If you push to both histories together, they always hold the same
   * range of item numbers.
   */
  alike<U>(): BoundedHistory<U> {
    return new BoundedHistory(this.kept);
  }

  /** The number of the last item; 0 if there was none. */
  get last(): number {
    return this.before + this.items.length;
  }

  /** The lowest number that is still kept. */
  get first(): number {
    return this.before + 1;
  }

  /** Whether the item of that number existed and was removed. */
  hasForgotten(number: number): boolean {
    return number <= this.before;
  }

  at(number: number): T | undefined {
    return this.items[number - this.before - 1];
  }

  /** Appends an item and returns its number. */
  push(item: T): number {
    this.items.push(item);
    // Remove many items at once, so that the cost per item is small.
    if (this.items.length >= 2 * this.kept) {
      this.items = this.items.slice(-this.kept);
      this.before += this.kept;
    }
    return this.last;
  }
}
