import assert from "node:assert/strict";
import { test } from "node:test";

import { closeFirst, SETTINGS, startCell } from "../cell.fixture.ts";
import { Chubby } from "../client/chubby.ts";

test("permissions may name only a list to which a stranger cannot add itself", async (t) => {
  const cell = new Chubby({ endpoints: [await startCell(t)], settings: SETTINGS });
  closeFirst(t, cell);
  const acl = { read: "team", write: "team", change: "team" };
  const refusal = { reason: "badRequest", message: /any client could add itself to the list \/acl\/team/ };
  const file = await cell.open("/x", { create: "must", rights: ["change"] });
  await assert.rejects(cell.open("/secret", { create: "must", acl }), refusal);
  const list = await cell.open("/acl/team", { create: "must", contents: "ann", rights: ["change"] });
  await assert.rejects(file.setAcl(acl), refusal);
  await assert.rejects(list.setAcl({ ...acl, change: "" }), refusal);
  await list.setAcl(acl);
  await file.setAcl(acl);
  await assert.rejects(cell.read("/x"), { reason: "permission" });
});

test("a list cannot vanish while other files name it, because anybody could then create it again", async (t) => {
  const cell = new Chubby({ endpoints: [await startCell(t)], settings: SETTINGS });
  closeFirst(t, cell);
  const acl = { read: "team", write: "team", change: "team" };
  const list = await cell.open("/acl/team", { create: "must", contents: "*", acl });
  const secret = await cell.open("/secret", { create: "must", acl });
  await assert.rejects(list.delete(), { reason: "badRequest", message: /\/acl\/team.*write an empty list/ });
  await secret.delete();
  await list.delete();

  const ephemeral = { create: "must", contents: "*", acl, isEphemeral: true } as const;
  await assert.rejects(cell.open("/acl/team", ephemeral), { reason: "badRequest", message: /is ephemeral/ });
});
