import { duration } from "../terminal/units.ts";
import type { Survey } from "./survey.ts";

/** A sentence for each member with a clock that any node reports as wrong. */
export function wrongClocks({ nodes }: Survey): readonly string[] {
  const reported = nodes.flatMap(({ report }) => Object.entries(report?.wrongClocksMs ?? {}));
  return Array.from(new Map(reported), ([member, aheadMs]) => {
    // The difference is a lower bound, so it is rounded before it is cut to seconds.
    const difference = duration(Math.round(Math.abs(aheadMs) / 1000) * 1000);
    return `the clock of ${member} is ${difference} ${aheadMs > 0 ? "ahead of" : "behind"} the others`;
  });
}
