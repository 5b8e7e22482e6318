/**
 * Tests the guide's section "From Hocuspocus" by running its two example servers one after the other. The clients, the
 * database table and the webhook receiver stay the same for both.
 */

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";

import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { until } from "@quorate/testkit/wait";
import type pg from "pg";
import { schema } from "prosemirror-schema-basic";
import { WebSocket } from "ws";
import { prosemirrorJSONToYXmlFragment } from "y-prosemirror";
import * as Y from "yjs";

import { filesOf } from "../package/documented-code.ts";
import { ROOT } from "../package/installed-package.ts";
import type { Application } from "./applications.fixture.ts";

const SECRET = "of the webhook";
const TABLES = `
  CREATE TABLE documents (name text PRIMARY KEY, data bytea NOT NULL);
  CREATE TABLE users (token text PRIMARY KEY, name text, may_write boolean);
  INSERT INTO users VALUES ('a', 'ann', true), ('b', 'bob', true), ('g', 'guest', false)`;

const link = [schema.mark("strong"), schema.mark("link", { href: "/menu" })];
const CONTENT = schema.node("doc", null, [
  schema.node("heading", { level: 2 }, schema.text("Menu")),
  schema.node("paragraph", null, [schema.text("Café", link), schema.node("image", { src: "a.png" })]),
]);

interface Payload {
  readonly documentName: string;
  readonly document: { readonly default: unknown };
  readonly context: { readonly user: string };
}

export async function moveAndReturn(t: TestContext, application: Application, db: pg.Pool): Promise<void> {
  const { host, directory } = application;
  await db.query(TABLES);
  fs.copyFileSync(path.join(ROOT, "tests/hocuspocus/app.mjs"), `${directory}/app.ts`);
  const received = await receiveWebhook(t, host);
  const serve = (name: string): Promise<void> => {
    const code = filesOf("docs/guides/documents.md").get(`${name}.ts`);
    fs.writeFileSync(`${directory}/${name}.mts`, code!);
    const variables = { PORT: "1234", WEBHOOK_URL: `http://${host}:4000`, WEBHOOK_SECRET: SECRET };
    return application.start(name, [process.execPath, `${name}.mts`], variables);
  };
  const open = (token: string) => connect(t, `ws://${host}:1234`, token);
  const stored = async (): Promise<string> => {
    const doc = new Y.Doc();
    const { rows } = await db.query<{ data: Buffer }>("SELECT data FROM documents WHERE name = 'menu'");
    Y.applyUpdate(doc, rows[0]!.data);
    return doc.getXmlFragment("default").toJSON();
  };
  const [ann, guest] = [open("a"), open("g")];
  prosemirrorJSONToYXmlFragment(schema, CONTENT.toJSON(), ann.fragment);
  let title = "Menu";
  /** Exercises the application. The same steps run against both servers. */
  const work = async (word: string): Promise<void> => {
    const [bob, stranger] = [open("b"), open("x")];
    // The guest must have the heading before it appends its rule, which could otherwise end up in front of the heading.
    await until(() => bob.shows(title) && guest.shows(title) && stranger.isRefused());
    assert.equal(stranger.fragment.length, 0);
    stranger.close();
    guest.fragment.push([new Y.XmlElement("horizontal_rule")]);
    bob.append(word);
    title += word;
    await until(() => ann.shows(title) && guest.shows(title));
    await until("the table has the edit", async () => (await stored()) === ann.fragment.toJSON());
    const expected = CONTENT.copy(
      CONTENT.content.replaceChild(0, schema.node("heading", { level: 2 }, schema.text(title))),
    );
    const last = await until("the webhook reports the edit", () =>
      received.findLast(({ document }) => schema.nodeFromJSON(document.default).eq(expected)),
    );
    assert.equal(last.documentName, "menu");
    assert.ok(["ann", "bob"].includes(last.context.user));
    bob.close();
  };

  await t.test("on Hocuspocus", async () => {
    await serve("hocuspocus");
    await work(" one");
  });
  await t.test("on Quorate, with an edit that was made between the two", async () => {
    await application.process("hocuspocus").terminate();
    ann.append(" offline");
    title += " offline";
    await serve("quorate");
    await work(" two");
  });
  await t.test("back on Hocuspocus, with the last edit before the stop", async () => {
    ann.append(" last");
    title += " last";
    await until(() => guest.shows(title));
    await application.process("quorate").terminate();
    assert.equal(await stored(), ann.fragment.toJSON());
    await serve("hocuspocus");
    await work(" three");
  });
}

function connect(t: TestContext, url: string, token: string) {
  const delays = { delay: 100, minDelay: 100, maxDelay: 200 };
  const socket = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: WebSocket, ...delays });
  let isRefused = false;
  const onAuthenticationFailed = (): void => void (isRefused = true);
  const provider = new HocuspocusProvider({ websocketProvider: socket, name: "menu", token, onAuthenticationFailed });
  provider.attach();
  const close = (): void => {
    provider.destroy();
    socket.destroy();
  };
  t.after(close);
  const fragment = provider.document.getXmlFragment("default");
  const heading = () => (fragment.get(0) as Y.XmlElement).get(0) as Y.XmlText;
  return {
    fragment,
    close,
    isRefused: () => isRefused,
    shows: (title: string) => heading().toJSON() === title,
    append: (word: string) => heading().insert(heading().length, word),
  };
}

/** Starts a webhook receiver. The returned list collects the payloads that arrive with a valid signature. */
async function receiveWebhook(t: TestContext, host: string): Promise<readonly Payload[]> {
  const received: Payload[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const signature = `sha256=${createHmac("sha256", SECRET).update(body).digest("hex")}`;
      const { event, payload } = JSON.parse(body) as { event: string; payload: Payload };
      const isSigned = request.headers["x-hocuspocus-signature-256"] === signature;
      if (isSigned && event === "change") received.push(payload);
      return response.end();
    });
  });
  await once(server.listen(4000, host), "listening");
  t.after(() => server.close());
  return received;
}
