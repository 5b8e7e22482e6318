import assert from "node:assert/strict";
import { test } from "node:test";

import { Command } from "commander";

import { overHttp } from "./flags.ts";

test("an empty QUORATE_ENDPOINTS does not send a command to the cluster on this machine", async (t) => {
  t.mock.property(process, "env", { ...process.env, QUORATE_ENDPOINTS: "" });
  const run = (...flags: readonly string[]): Promise<Command> =>
    overHttp(new Command())
      .action(() => {})
      .parseAsync(flags, { from: "user" });
  await assert.rejects(run(), /QUORATE_ENDPOINTS is empty/);
  await run("--port-base", "7600");
});
