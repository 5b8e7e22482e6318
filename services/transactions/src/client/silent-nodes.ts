/**
 * Nodes that have not answered a request in time, such as paused ones. Each further request to one would take as long, so
 * a client skips them when it changes the node. Probes beside its other requests detect that they answer again.
 */

import { codeOf } from "../participants/participant.ts";

export class SilentNodes {
  /** By endpoint: whether a probe is running. */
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
   * The first index after `index`, in a cycle, of a node that is not silent. If all are silent it is `index`: that node may
   * only have received a request just before its deadline.
   */
  next(endpoints: readonly string[], index: number): number {
    const cycle = endpoints.map((_, step) => (index + 1 + step) % endpoints.length);
    return cycle.find((each) => !this.nodes.has(endpoints[each]!)) ?? index;
  }

  /** Sends a probe to each silent node that has none. */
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
