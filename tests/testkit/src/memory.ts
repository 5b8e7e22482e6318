/** Measures how much memory objects retain. Tests use it to check the size estimates on which quotas rely. */

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
// The flag only defines `gc` in contexts that are created afterwards, so get the function from a new context.
const collect = runInNewContext("gc") as () => void;

/** Runs `fill`, and returns by how many bytes it has grown the heap and the byte arrays. */
export function retainedBy(fill: () => void): number {
  const before = usedBytes();
  fill();
  return usedBytes() - before;
}

/** Bytes of the heap and of byte arrays that are in use, after collecting the garbage. */
export function usedBytes(): number {
  // Collect twice, because the contents of byte arrays are freed one collection later.
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
