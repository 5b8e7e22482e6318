/** What documents must do alike, whether their log is a cluster's or a table. */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";
import { DocumentClient } from "quorate/documents";
import type { DocumentChange, DocumentsOptions } from "quorate/node";
import * as Y from "yjs";

import { type Instance, keyFlags, startInstance, tokenOf } from "./instance.fixture.ts";

/** Stops the instances that are running, and starts new ones on the same log. */
type Deploy = (options?: DocumentsOptions) => Promise<readonly [Instance, Instance]>;

const authenticate: DocumentsOptions["authenticate"] = ({ token }) => ({
  user: token,
  access: "write",
  context: `of ${token}`,
});

const CASES: Readonly<Record<string, (deploy: Deploy, t: TestContext) => Promise<void>>> = {
  async "writes in a row on different instances leave the last text, and each read sees the write before it"(deploy) {
    const [a, b] = await deploy();
    for (let price = 1; price <= 10; price++) {
      const [writer, reader] = price % 2 === 0 ? [a, b] : [b, a];
      for (const name of ["page", `it's $$ \\ 🙂 ${price}`]) {
        await writer.content.write(name, { text: `Price: ${price}0` });
        assert.equal(await reader.content.text(name), `Price: ${price}0`);
      }
    }
  },

  async "of two writes at once, one stays"(deploy) {
    const [a, b] = await deploy();
    for (let round = 0; round < 10; round++) {
      await a.content.write("page", { text: "Price: 10" });
      await Promise.all([
        a.content.write("page", { text: "Price: 20" }),
        b.content.write("page", { text: "Price: 30" }),
      ]);
      assert.match((await a.content.text("page"))!, /^Price: [23]0$/);
    }
  },

  async "a write beside a deletion leaves all of its text or nothing"(deploy) {
    const [a, b] = await deploy();
    for (let round = 0; round < 10; round++) {
      await a.content.write("page", { text: "Price: 20" });
      await Promise.all([a.documents.delete("page"), [a, b][round % 2]!.content.write("page", { text: "Price: 30" })]);
      assert.match((await a.content.text("page")) ?? "deleted", /^(Price: 30|deleted)$/);
    }
  },

  async "a process with fewer hooks than the application does not start"(deploy) {
    const [load, change] = [() => ({ text: "row" }), () => {}];
    await deploy({ load, change });
    for (const fewer of [{}, { load }, { change }])
      await assert.rejects(deploy(fewer), /TypeError.*allows only "load,change"/);
    const [{ content }] = await deploy({ load, change });
    assert.equal(await content.text("page"), "row");
  },

  async "the application does not export what a script without hooks has written before its first start"(deploy, t) {
    const [[script], change] = [await deploy(), t.mock.fn()];
    await script.content.write("page", { text: "never imported" });
    await assert.rejects(deploy({ load: () => ({ text: "row" }), change }), /allows only "none"/);
    assert.equal(change.mock.callCount(), 0);
  },

  async "a lower schema is still refused after a deployment"(deploy) {
    const [first] = await deploy();
    const editor = await first.open("page", { schema: 2 });
    await editor.type("highlighted");
    editor.close();
    const [, { content }] = await deploy();
    await assert.rejects(content.write("page", { text: "" }, { schema: 1 }), { code: "refused", message: /schema 2/ });
    assert.equal(await content.text("page"), "highlighted");
  },

  async "a revocation reaches the other instance, and outlasts a deployment"(deploy, t) {
    const flags = keyFlags(t);
    const [[a, b], token] = [await deploy({ flags }), tokenOf("ann")];
    const ann = await b.open("page", { token });
    await ann.type("before");
    const refused = new Promise((resolve) => ann.provider.on("authenticationFailed", resolve));
    await a.documents.revoke({ user: "ann" });
    ann.text.insert(0, "after");
    await refused;
    ann.close();
    const [{ address }] = await deploy({ flags });
    const read = (given: string) => new DocumentClient({ endpoints: [address], token: given }).text("page");
    await assert.rejects(read(token), /revoked/);
    assert.equal(await read(tokenOf("bob")), "before");
  },

  async "an editor who keeps the access to a revoked document loses no edit"(deploy) {
    const [a, b] = await deploy({ authenticate });
    const ann = await b.open("page", { token: "ann" });
    for (const letter of "abcde") {
      await a.documents.revoke({ document: "page" });
      ann.text.insert(ann.text.length, letter);
    }
    await until(async () => (await a.content.text("page")) === "abcde");
  },

  async "the first content counts, although each load returns another and nobody has edited it"(deploy) {
    let loads = 0;
    const load = () => ({ text: `template ${++loads}` });
    const editors = await Promise.all((await deploy({ load })).map(({ open }) => open("page")));
    const text = editors[0]!.text.toJSON();
    assert.match(text, /^template \d$/);
    for (const { close } of editors) close();
    const [a, b] = await deploy({ load });
    for (const { doc } of editors) await a.open("page", { doc });
    assert.equal(await b.content.text("page"), text);
  },

  async "of two replacements at once, one stays"(deploy) {
    const [a, b] = await deploy({ change() {} });
    const replace = ({ documents }: Instance, day: string) =>
      documents.replace("page", { text: day, map: { day, [day]: 1 } });
    for (let round = 0; round < 10; round++) {
      await Promise.all([replace(a, "Monday"), replace(b, "Friday")]);
      const day = (await a.content.text("page", { root: "text" }))!;
      assert.deepEqual(await b.content.json("page"), { text: day, map: { day, [day]: 1 } });
    }
  },

  async "a deleted document refuses its editors, and gets no row, until the application creates it again"(deploy) {
    const rows = new Map<string, Uint8Array>();
    const hooks: DocumentsOptions = {
      load: ({ document }) => rows.get(document),
      change: ({ document, update }) => rows.set(document, update),
    };
    const [a, b] = await deploy(hooks);
    await a.documents.replace("page", { text: "secret" });
    const [reader, away] = [await b.open("page"), await b.open("page")];
    away.close();
    away.doc.getXmlFragment("default").push([new Y.XmlElement("paragraph")]);
    const refused = new Promise((resolve) => reader.provider.on("authenticationFailed", resolve));
    await a.documents.delete("page");
    rows.delete("page");
    assert.deepEqual([await refused, reader.text.toJSON()], [{ reason: "document-deleted" }, ""]);
    reader.close();
    const [next, other] = await deploy(hooks);
    await assert.rejects(next.open("page", { doc: away.doc }), /document-deleted/);
    assert.deepEqual(
      [away.text.toJSON(), await next.content.text("page"), await next.documents.undelivered(), rows.size],
      ["", undefined, [], 0],
    );
    await other.content.write("page", { text: "new" });
    await (await next.open("page", { doc: away.doc })).type("!");
    assert.equal(await other.content.text("page", { root: "text" }), "new!");
  },

  async "versions and their authors outlast a deployment, also those of a large document"(deploy) {
    const [[a, b], text] = [await deploy(), randomBytes(1 << 20).toString("hex")];
    await a.documents.content("ann").write("page", { text });
    await b.documents.keep("page", "draft");
    await a.documents.replace("page", { text: "final" });
    const [c, d] = await deploy();
    const draft = (await c.content.versions("page"))!.find(({ label }) => label === "draft")!;
    assert.deepEqual(draft.authors, ["ann"]);
    await c.documents.restore("page", draft.timeMs);
    await d.documents.removeVersion("page", draft.timeMs);
    assert.equal(await c.content.text("page", { version: draft.timeMs }), undefined);
    assert.ok((await d.content.text("page")) === text);
  },

  async "edits, cursors, messages and the list of users reach the other instance"(deploy) {
    const [a, b] = await deploy({ authenticate });
    const ann = await a.open("page", { token: "ann" });
    ann.provider.setAwarenessField("cursor", 1);
    const bob = await b.open("page", { token: "bob" });
    // Editors renew their states after 15 s, which would hide a lost message.
    const sees = (cursor?: number) =>
      until(
        `Bob sees ${cursor}`,
        () => bob.provider.awareness!.states.get(ann.doc.clientID)?.["cursor"] === cursor,
        14_000,
      );
    await sees(1);
    await ann.type("Hello");
    ann.provider.setAwarenessField("cursor", 5);
    await Promise.all([bob.shows("Hello"), sees(5)]);
    const [message, payload] = [new Promise((resolve) => bob.provider.on("stateless", resolve)), "m".repeat(50_000)];
    a.documents.broadcast("page", payload);
    assert.deepEqual(await message, { payload });
    await until(async () => (await a.documents.users("page")).map(({ user }) => user).join() === "ann,bob");
    ann.close();
    await sees(undefined);
  },

  async "a change that the hook has refused is listed everywhere, and is delivered after a deployment"(deploy) {
    const failing = await deploy({ change: () => Promise.reject(new Error("down")) });
    await failing[1].documents.content("ann", "tenant").write("page", { text: "precious" });
    for (const { documents } of failing) await until(async () => (await documents.undelivered())[0]?.error === "down");
    const changes: DocumentChange[] = [];
    await deploy({ change: (change) => changes.push(change) });
    const { text, users, context } = await until(() => changes[0]);
    assert.deepEqual([text, users, context], ["precious", ["ann"], "tenant"]);
  },
};

/** @param placesOf - Creates an empty log, and returns the options with which each of two instances finds it. */
export function testOneLog(
  log: string,
  placesOf: (t: TestContext) => Promise<readonly [DocumentsOptions, DocumentsOptions]>,
): void {
  for (const [title, run] of Object.entries(CASES)) {
    void test(`${log}: ${title}`, { timeout: 120_000 }, async (t) => {
      const [one, other] = await placesOf(t);
      let running: readonly [Instance, Instance] | readonly [] = [];
      await run(async (options) => {
        await Promise.all(running.map(({ documents }) => documents.close({ timeoutMs: 1000 })));
        const starts = [startInstance(t, { ...options, ...one }), startInstance(t, { ...options, ...other })] as const;
        // If one start is refused, the other must have ended too before the test deploys again.
        await Promise.allSettled(starts);
        return (running = await Promise.all(starts));
      }, t);
    });
  }
}
