/**
 * The interface of an unreliable failure detector (Chandra and Toueg 1996).
 * Eventually every failed node is suspected. A live node may be suspected for a
 * short time.
 */

import type { NodeId } from "@quorate/kernel";

export interface FailureDetector {
  /** Whether the detector believes that `node` is running. `unknown` means that it does not monitor the node. */
  opinionOf(node: NodeId): "present" | "gone" | "unknown";
}
