import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { test } from "node:test";

import { adminRoutes } from "./admin-routes.ts";
import { serve } from "./server.fixture.ts";

test("a server that waits to be added neither offers its empty tree as a snapshot nor restores one", async (t) => {
  const superDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
  const { server } = await serve(t, { superDigest, isMember: () => false });
  const routes = adminRoutes(server);
  // A request with only headers is enough, because these routes read nothing else before they reject it.
  const request = { headers: { authorization: "digest super:test" } } as IncomingMessage;
  for (const name of ["snapshot", "restore"]) {
    const { status } = await routes.get(`/commands/${name}`)!.answer(request);
    assert.equal(status, 503);
  }
});
