import type { Options, Store } from "express-rate-limit";
import type { Mesh } from "quorate/mesh";

/**
 * A store for express-rate-limit that keeps its counters in the mesh. Each client has one counter, which expires with
 * the client's window, so clients that have gone away take no memory.
 */
export class MeshStore implements Store {
  readonly prefix: string;
  private readonly mesh: Mesh;
  /** The length of a client's window. The limiter replaces this default with its own option, by calling `init`. */
  private windowMs = 60_000;

  /**
   * @param mesh - The result of `Mesh.join`.
   * @param prefix - The beginning of the counters' names. Give each limiter its own.
   */
  constructor(mesh: Mesh, prefix = "rate-limit/") {
    this.mesh = mesh;
    this.prefix = prefix;
  }

  init({ windowMs }: Options) {
    this.windowMs = windowMs;
  }

  get(key: string) {
    const { value, expiresAt } = this.mesh.counter(this.prefix + key);
    return value === 0 ? undefined : { totalHits: value, resetTime: new Date(expiresAt) };
  }

  increment(key: string) {
    this.mesh.counter(this.prefix + key).increment(1, { ttlMs: this.windowMs });
    // The window may have ended between the increment and the read.
    return this.get(key) ?? { totalHits: 1, resetTime: new Date() };
  }

  decrement(key: string) {
    const counter = this.mesh.counter(this.prefix + key);
    if (counter.value > 0) counter.increment(-1, { ttlMs: this.windowMs });
  }

  resetKey(key: string) {
    this.mesh.delete(this.prefix + key);
  }

  resetAll() {
    for (const name of this.mesh.names(this.prefix)) this.mesh.delete(name);
  }
}
