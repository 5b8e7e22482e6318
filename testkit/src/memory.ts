/** The memory that objects keep, for tests of the estimates on which quotas rely. */

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
// The flag defines this function in contexts that are created afterwards.
const collect = runInNewContext("gc") as () => void;

/** Bytes of the heap and of byte arrays by which `fill` leaves the process larger. */
export function retainedBy(fill: () => void): number {
  const before = usedBytes();
  fill();
  return usedBytes() - before;
}

/** Bytes of the heap and of byte arrays that are in use, after collecting the garbage. */
export function usedBytes(): number {
  // The contents of byte arrays are freed one collection later.
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
