import { duration } from "../terminal/units.ts";
import type { Survey } from "./survey.ts";

/** Returns a warning for each member whose clock is wrong according to at least one node. */
export function wrongClocks({ nodes }: Survey): readonly string[] {
  const reported = nodes.flatMap(({ report }) => Object.entries(report?.wrongClocksMs ?? {}));
  return Array.from(new Map(reported), ([member, aheadMs]) => {
    // Round to the nearest second. The measured difference is a lower bound, so truncating it would understate it
    // further.
    const difference = duration(Math.round(Math.abs(aheadMs) / 1000) * 1000);
    return `the clock of ${member} is ${difference} ${aheadMs > 0 ? "ahead of" : "behind"} the others`;
  });
}
