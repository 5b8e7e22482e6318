/** A function's result or error, captured as a value. */

export type Settled<T> =
  | { readonly type: "ended"; readonly value: T }
  | { readonly type: "failed"; readonly error: unknown };

export async function settled<T>(work: () => T | Promise<T>): Promise<Settled<T>> {
  try {
    return { type: "ended", value: await work() };
  } catch (error) {
    return { type: "failed", error };
  }
}
