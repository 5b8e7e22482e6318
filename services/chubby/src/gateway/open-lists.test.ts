import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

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

const OPEN = { reason: "badRequest", message: /any client could add itself to the list \/acl\/team/ };

function only(name: string): { read: string; write: string; change: string } {
  return { read: name, write: name, change: name };
}

/** Starts a cell, and returns a client with the name ann. */
async function startAsAnn(t: TestContext): Promise<Chubby> {
  const token = "a".repeat(16);
  const ann = new Chubby({ endpoints: [await startCell(t, { tokens: `ann ${token}` })], settings: SETTINGS, token });
  closeFirst(t, ann);
  return ann;
}

test("a list that any one permission names can be neither opened to everybody nor deleted", async (t) => {
  const ann = await startAsAnn(t);
  const rights = ["write", "change"] as const;
  const list = await ann.open("/acl/team", { create: "must", contents: "ann", acl: only("team"), rights });
  for (const right of ["read", "write", "change"]) {
    const file = await ann.open("/secret", { create: "must", acl: { ...only(""), [right]: "team" } });
    await assert.rejects(list.setAcl(only("")), OPEN);
    await assert.rejects(list.delete(), { reason: "badRequest" });
    await file.delete();
  }
  await list.setAcl(only(""));
});

test("a list in use cannot be opened through the list that guards it", async (t) => {
  const ann = await startAsAnn(t);
  const admins = await ann.open("/acl/admins", { create: "must", contents: "*", acl: only("admins") });
  await ann.open("/acl/team", { create: "must", contents: "ann", acl: only("admins") });
  await assert.rejects(ann.open("/secret", { create: "must", acl: only("team") }), OPEN);
  await admins.write("ann");
  await ann.open("/secret", { create: "must", acl: only("team") });
  await assert.rejects(admins.write("ann\n*"), OPEN);
});

test("a list is open if everybody is on the list for either its write or its change permission", async (t) => {
  const ann = await startAsAnn(t);
  await ann.open("/acl/everybody", { create: "must", contents: "*", acl: only("everybody") });
  const team = await ann.open("/acl/team", { create: "must", contents: "ann", acl: only("team"), rights: ["change"] });
  for (const right of ["write", "change"]) {
    await assert.rejects(team.setAcl({ ...only("team"), [right]: "everybody" }), OPEN);
  }
});

test("a list that is named before it exists cannot be left for others to create", async (t) => {
  const ann = await startAsAnn(t);
  await ann.open("/acl/admins", { create: "must", contents: "ann", acl: only("admins") });
  const lists = await ann.open("/acl", { rights: ["change"] });
  await lists.setAcl(only("admins"));
  await ann.open("/secret", { create: "must", acl: only("team") });
  await assert.rejects(ann.open("/acl/team", { create: "must", isEphemeral: true }), { message: /is ephemeral/ });
  await assert.rejects(ann.open("/acl/team", { create: "must", acl: only("") }), OPEN);
  await assert.rejects(lists.setAcl(only("")), OPEN);
  await ann.open("/acl/team", { create: "must", contents: "ann" });
});
