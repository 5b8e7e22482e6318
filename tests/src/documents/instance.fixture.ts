/** An instance of `Documents` in this process, with a web server and with editors that use the Hocuspocus provider. */

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import type { TestContext } from "node:test";

import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";
import type { DocumentContent } from "quorate/documents";
import { Documents, type DocumentsOptions } from "quorate/node";
import { WebSocket } from "ws";
import * as Y from "yjs";

const KEY = "k".repeat(32);

interface Editor {
  readonly doc: Y.Doc;
  readonly text: Y.Text;
  readonly provider: HocuspocusProvider;
  /** Appends text, and waits for its acknowledgement. */
  readonly type: (text: string) => Promise<unknown>;
  readonly shows: (text: string) => Promise<unknown>;
  readonly close: () => void;
}

export interface Instance {
  readonly documents: Documents;
  readonly content: DocumentContent;
  /** The `host:port` of the web server. */
  readonly address: string;
  readonly warnings: readonly string[];
  readonly open: (name: string, options?: { doc?: Y.Doc; token?: string; schema?: number }) => Promise<Editor>;
}

/** Starts an instance that stops when the test ends. The test fails if the instance has logged an error. */
export async function startInstance(t: TestContext, options: DocumentsOptions): Promise<Instance> {
  const [warnings, errors]: [string[], unknown[]] = [[], []];
  const warn = (...line: unknown[]): void => void warnings.push(String(line.at(-1)));
  const logger = { debug() {}, info() {}, warn, error: (...line: unknown[]) => void errors.push(line) };
  const flags = { documentsAnonymous: true, documentsChangeMs: 10, ...options.flags };
  const documents = await Documents.start({ logger, timeoutMs: 30_000, ...options, flags });
  const server = createServer(documents.handler("/documents")).listen(0, "127.0.0.1");
  documents.mount(server);
  atEnd(t, async () => {
    await documents.close({ timeoutMs: 0 }).finally(() => server.close());
    assert.deepEqual(errors, []);
  });
  await once(server, "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const open: Instance["open"] = async (name, { doc = new Y.Doc(), token = "", schema = 0 } = {}) => {
    const url = `ws://${address}/documents?schema=${schema}`;
    const socket = new HocuspocusProviderWebsocket({
      url,
      WebSocketPolyfill: WebSocket,
      delay: 100,
      minDelay: 100,
      maxDelay: 500,
    });
    const provider = new HocuspocusProvider({ websocketProvider: socket, name, document: doc, token });
    provider.attach();
    const close = (): void => {
      provider.destroy();
      socket.destroy();
    };
    atEnd(t, close);
    const stored = () => until(() => provider.isSynced && !provider.hasUnsyncedChanges);
    let refusal: string | undefined;
    provider.on("authenticationFailed", ({ reason }: { reason: string }) => (refusal = reason));
    await until(() => refusal !== undefined || (provider.isSynced && !provider.hasUnsyncedChanges));
    if (refusal !== undefined) {
      // Otherwise the provider might be reconnecting when the test ends, and `ws` throws if it is closed then.
      close();
      throw new Error(refusal);
    }
    const text = doc.getText("text");
    const shows = (wanted: string) =>
      until("an editor shows the text", () => (assert.equal(text.toJSON(), wanted), true));
    return { doc, text, provider, shows, close, type: (more) => (text.insert(text.length, more), stored()) };
  };
  return { documents, content: documents.content(), address, warnings, open };
}

/** Returns the flags with which an instance accepts the tokens of {@link tokenOf}. */
export function keyFlags(t: TestContext): { readonly documentsKeyFile: string } {
  const documentsKeyFile = path.join(temporaryDirectory(t), "key");
  writeFileSync(documentsKeyFile, KEY);
  return { documentsKeyFile };
}

/** @param iat - When the token was issued, in seconds since 1970. */
export function tokenOf(sub: string, iat: number = Math.floor(Date.now() / 1000) - 60): string {
  const parts = [{ alg: "HS256" }, { sub, documents: "*", access: "write", iat }];
  const body = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${body}.${createHmac("sha256", KEY).update(body).digest("base64url")}`;
}
