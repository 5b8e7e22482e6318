import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { Node } from "@quorate/package/node";

test("a machine keeps its state over restarts, beside the services of the node", async (t) => {
  const dataDir = await mkdtemp(path.join(os.tmpdir(), "quorate-node-"));
  t.after(() => rm(dataDir, { recursive: true }));
  const none: Record<string, string> = {};
  for (const seat of ["12A", "12B"]) {
    const node = new Node({ name: "n1", dataDir });
    const seats = node.replicate("seats", {
      initial: none,
      apply: (taken, booking: { readonly seat: string; readonly guest: string }) => {
        if (booking.guest === "") throw new Error("a guest needs a name");
        if (taken[booking.seat] !== undefined) return false;
        taken[booking.seat] = booking.guest;
        return true;
      },
    });
    await node.start();
    assert.equal(await seats.execute({ seat, guest: "Ada" }), true);
    assert.equal(await seats.execute({ seat: "12A", guest: "Bob" }), false);
    const refused = seats.execute({ seat, guest: "" });
    await assert.rejects(refused, { code: "refused", message: "a guest needs a name" });
    const q = node.connect();
    await q.put("last", seat);
    await q.close();
    if (seat === "12B") assert.deepEqual(await seats.read(), { "12A": "Ada", "12B": "Ada" });
    await node.close();
  }
});
