/** A planted bug and the class that contains it. */

import { InvariantViolation, MalformedInput, type Process, type Vocabulary } from "@quorate/kernel";
import type { Bug, Settings } from "@quorate/lab";

/**
 * A planted bug, with a function that creates the process that has the bug.
 * @typeParam C - The configuration of the process's class.
 */
export interface Planted<C, P> {
  readonly bug: Bug;
  make(this: void, config: C): P;
}

/** Defines a planted bug. `make` creates the faulty process, and {@link Bug} explains the other parameters. */
export function planted<C, P>(
  name: string,
  sentence: string,
  breaks: readonly string[],
  scenarios: readonly string[],
  make: (config: C) => P,
  settings: Settings = {},
): Planted<C, P> {
  return { bug: { name, sentence, breaks, scenarios, settings }, make };
}

/**
 * A planted bug in the driver, which is the same for every log: it omits the rule that rejects nodes whose disk was
 * rolled back to an older copy (kernel K21).
 * @param breaks - The log's invariants, one of which must be reported as violated.
 */
export function acceptsOldCopies(...breaks: readonly string[]): Bug {
  return {
    name: "accepts-old-copies",
    sentence: "nodes reject a node that runs on an older copy of its disk (kernel K21)",
    breaks: [...breaks, "log-L2", "log-L3"],
    scenarios: ["old-copies"],
  };
}

/**
 * Creates one planted bug for each rule that valid messages obey. A correct receiver rejects a message that breaks the
 * rule (kernel K20). With the bug, the receiver crashes instead.
 */
export function stopping<C, V extends Vocabulary, P extends Process<V>>(
  rules: readonly string[],
  create: (config: C) => P,
): readonly Planted<C, P>[] {
  return rules.map((rule) => {
    const name = `stops-at-${rule.toLowerCase()}`;
    const sentence = `a message that breaks ${rule} is rejected, and its receiver continues (kernel K20)`;
    return planted(name, sentence, [rule], ["hostile-member"], (config) => {
      const process = create(config);
      const onMessage = process.onMessage.bind(process);
      process.onMessage = (...step) => stopAt(rule, () => onMessage(...step));
      return process;
    });
  });
}

function stopAt(rule: string, step: () => void): void {
  try {
    step();
  } catch (error) {
    const isBroken = error instanceof MalformedInput && error.message.startsWith(`${rule}:`);
    throw isBroken ? new InvariantViolation(error.message) : error;
  }
}
