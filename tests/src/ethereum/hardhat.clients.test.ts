/** An ordinary Hardhat project with all its helpers, on a chain for development. */

import { test } from "node:test";

import { DevelopmentNode } from "@quorate/ethereum";

import { HardhatProject } from "./hardhat-project.ts";

test("a Hardhat project passes its tests on a chain for development", async (t) => {
  const node = await DevelopmentNode.create();
  t.after(() => node.close());
  const { port } = await node.listen({ host: "127.0.0.1", port: 0 });
  await new HardhatProject(t).test(`http://127.0.0.1:${port}`);
});
