/** Nodes with documents in this process, and clients as people use them. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";

import { type Group, Node } from "@quorate/host";
import { HttpPort, router, upgradeRouter } from "@quorate/http";
import { defaultsOf } from "@quorate/service/settings";
import { WebSocket } from "ws";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";

import { DocumentServer, type DocumentServerOptions } from "./gateway/server.ts";
import { type DocumentsSettings, settings } from "./settings.ts";
import type { DocumentResult } from "./state/commands.ts";
import { DocumentStore } from "./state/document-store.ts";

export interface RunningService {
  /** `ws://HOST:PORT/documents`. */
  readonly url: string;
  readonly documents: DocumentStore;
  readonly server: DocumentServer;
  readonly node: Node;
  readonly group: Group<DocumentResult>;
  /** Stops the node and keeps its data. */
  readonly stop: () => Promise<void>;
}

export type ServiceOptions = Partial<
  Pick<DocumentServerOptions, "access" | "partialBytes"> & DocumentsSettings
>;

/** Starts a cluster of one node. It is stopped after the test. */
export async function startService(
  t: TestContext,
  options: ServiceOptions = {},
  dataDir?: string,
): Promise<RunningService> {
  const own = dataDir ?? (await temporaryDirectory(t));
  const node = new Node({
    name: "n1",
    members: new Map([["n1", { host: "127.0.0.1", port: 0 }]]),
    dataDir: own,
    onFatal: (error) => {
      throw error;
    },
  });
  const documents = new DocumentStore();
  const log = { electionMs: 100, heartbeatMs: 20 };
  const group = node.replicate({ id: 1, name: "documents", machine: documents, log });
  const onError = (error: unknown): void => {
    throw error;
  };
  const server = new DocumentServer({
    node,
    group,
    documents,
    presenceId: 2,
    onError,
    ...options,
    settings: { ...defaultsOf(settings), ...options },
  });
  await node.start();
  const port = new HttpPort({
    handler: router({ routes: () => new Map() }),
    onUpgrade: upgradeRouter({ upgrades: () => [...server.upgrades], hostNames: () => [] }),
  });
  const address = await port.listen({ host: "127.0.0.1", port: 0 });
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> => {
    stopping ??= (async () => {
      await server.close(100);
      await node.stop({ graceMs: 1 });
      await port.close();
    })();
    return stopping;
  };
  t.after(stop);
  return { url: `ws://127.0.0.1:${address.port}/documents`, documents, server, node, group, stop };
}

export async function temporaryDirectory(t: TestContext): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-documents-"));
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

export interface Editor {
  readonly doc: Y.Doc;
  readonly text: Y.Text;
  readonly provider: WebsocketProvider;
}

/** Opens a document with y-websocket. */
export function openWithYWebsocket(
  t: TestContext,
  url: string,
  name: string,
  params: Record<string, string> = {},
  doc: Y.Doc = new Y.Doc(),
): Editor {
  const provider = new WebsocketProvider(url, name, doc, {
    // The class of ws has the interface of a browser's.
    WebSocketPolyfill: WebSocket as unknown as typeof globalThis.WebSocket,
    disableBc: true,
    params,
  });
  t.after(() => {
    provider.destroy();
    // Ends the timer of the awareness states.
    doc.destroy();
  });
  return { doc, text: doc.getText("text"), provider };
}

/** Resolves when `holds` returns true. @throws Error if it does not for a long time. */
export async function until(holds: () => boolean): Promise<void> {
  for (let waits = 0; !holds(); waits++) {
    if (waits > 3000) throw new Error(`never: ${holds.toString()}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}
