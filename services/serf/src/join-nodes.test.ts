import assert from "node:assert/strict";
import { test } from "node:test";

import { joinAll } from "./join-nodes.ts";

test("an agent that starts during a partition joins the other side afterwards", async () => {
  const reachable = [["n2"], [], ["n3"]];
  const listed: string[] = [];
  const attempts: (readonly string[])[] = [];
  const agent = {
    members: () => listed.map((name) => ({ name })),
    join: (addresses: readonly string[]) => {
      const reached = reachable[attempts.push(addresses) - 1]!;
      listed.push(...reached);
      return reached.length > 0 ? Promise.resolve() : Promise.reject(new Error("unreachable"));
    },
  };
  await joinAll(agent, {
    addresses: new Map(["n2", "n3"].map((name) => [name, () => name])),
    signal: new AbortController().signal,
    pause: () => Promise.resolve(),
    warn: (reason) => assert.fail(reason),
  });
  assert.deepEqual(attempts, [["n2", "n3"], ["n3"], ["n3"]]);
});
