/** Agents that are closed at the end of their test. */

import type { TestContext } from "node:test";

import type { SerfAgentOptions } from "./options.ts";
import { SerfAgent } from "./serf-agent.ts";

export async function start(t: TestContext, name: string, options: Partial<SerfAgentOptions> = {}) {
  const problems: string[] = [];
  const note = (facts: string | { err?: unknown }, text = ""): void => {
    problems.push(typeof facts === "string" ? facts : `${text} ${String(facts.err)}`);
  };
  const logger = { debug() {}, info() {}, warn: note, error: note };
  const agent = await SerfAgent.start({ name, listen: "127.0.0.1:0", logger, ...options });
  t.after(() => agent.close({ timeoutMs: 0 }));
  return Object.assign(agent, { problems });
}

export function listed({ members }: SerfAgent): string {
  return members
    .map(({ name, status }) => `${name} ${status}`)
    .toSorted()
    .join(", ");
}
