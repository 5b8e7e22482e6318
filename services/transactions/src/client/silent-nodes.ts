/**
 * Tracks silent nodes: nodes that let a request time out, for example because they are paused. Another request would
 * probably time out too, so the client skips them when it fails over. Background probes detect when they answer again.
 */

import { codeOf } from "../participants/participant.ts";

export class SilentNodes {
  /** The silent nodes by endpoint. The value says whether a probe is in flight. */
  private readonly nodes = new Map<string, boolean>();
  private readonly sendProbe: (endpoint: string) => Promise<unknown>;

  /** @param sendProbe - Sends a request that a running node answers at once. */
  constructor(sendProbe: (endpoint: string) => Promise<unknown>) {
    this.sendProbe = sendProbe;
  }

  /** Records the error of a request. Only timeouts count: other failures do not delay a client. */
  onError(endpoint: string, error: unknown): void {
    if (isTimeout(error) && !this.nodes.has(endpoint)) this.nodes.set(endpoint, false);
  }

  /**
   * Returns the index of the next node after `index` that has not timed out, wrapping around. If all nodes have timed
   * out, it returns `index` itself. That node may be healthy, because a request also times out if it is sent just
   * before its deadline.
   */
  next(endpoints: readonly string[], index: number): number {
    const cycle = endpoints.map((_, step) => (index + 1 + step) % endpoints.length);
    return cycle.find((each) => !this.nodes.has(endpoints[each]!)) ?? index;
  }

  /** Sends a probe to each silent node that has no probe in flight. */
  probe(): void {
    if (this.nodes.size === 0) return;
    for (const [endpoint, isProbed] of this.nodes) if (!isProbed) void this.probeNode(endpoint);
  }

  private async probeNode(endpoint: string): Promise<void> {
    this.nodes.set(endpoint, true);
    const isSilent = await this.sendProbe(endpoint).then(() => false, isTimeout);
    if (isSilent) this.nodes.set(endpoint, false);
    else this.nodes.delete(endpoint);
  }
}

function isTimeout(error: unknown): boolean {
  return codeOf(error) === "ETIMEDOUT";
}
