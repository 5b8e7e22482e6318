/** Test support: starts nodes with the documents service in this process, and connects real providers to them. */

import type { TestContext } from "node:test";

import { type Group, type Node } from "@quorate/host";
import { router, upgradeRouter } from "@quorate/http";
import { systemClock } from "@quorate/service";
import { defaultsOf } from "@quorate/service/settings";
import { atEnd } from "@quorate/testkit/cleanup";
import { rethrow, startService } from "@quorate/testkit/service";
import { WebSocket } from "ws";
import { WebsocketProvider } from "y-websocket";
import * as Y from "yjs";
import { until } from "@quorate/testkit/wait";

import { applicationOf } from "./application.ts";
import { documents as service } from "./service.ts";
import type { DocumentServer, DocumentServerOptions } from "./gateway/server.ts";
import { clusterServer } from "./prepare.ts";
import { type DocumentsSettings, settings } from "./settings.ts";
import type { DocumentResult } from "./state/commands.ts";
import { DocumentStore } from "./state/document-store.ts";

export interface RunningService {
  /** The service's WebSocket URL, `ws://HOST:PORT/documents`. */
  readonly url: string;
  readonly documents: DocumentStore;
  readonly server: DocumentServer;
  readonly node: Node;
  readonly group: Group<DocumentResult>;
  /** Stops the node and keeps its data. */
  readonly stop: () => Promise<void>;
}

export type ServiceOptions = Partial<
  Pick<DocumentServerOptions, "access" | "hooks" | "onHookFailure" | "partialBytes"> & DocumentsSettings
>;

/** Starts a cluster of one node. It is stopped after the test. */
export async function startDocuments(
  t: TestContext,
  options: ServiceOptions = {},
  dataDir?: string,
): Promise<RunningService> {
  const started = await startService(
    service,
    ({ node, group: own }) => {
      const documents = new DocumentStore(undefined, { keepsDeleted: options.documentsKeepDeleted ?? false });
      const group = node.replicate({ ...own, machine: documents });
      const all = { ...defaultsOf(settings), documentsAnonymous: true, ...options };
      const { access, hooks } = applicationOf(all, options.hooks ?? {});
      const server = clusterServer(node, group, {
        documents,
        onError: rethrow,
        onHookFailure: (_hook, error) => rethrow(error),
        clock: systemClock,
        access,
        ...options,
        hooks,
        settings: all,
      });
      const http = {
        handler: router({ routes: () => server.routes }),
        onUpgrade: upgradeRouter({ upgrades: () => [...server.upgrades], hostNames: () => [] }),
      };
      return { documents, group, server, http, close: () => server.close(100) };
    },
    dataDir === undefined ? {} : { dataDir },
  );
  atEnd(t, started.stop);
  return { ...started, url: `ws://${started.endpoint}/documents` };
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
    // The cast is safe, because the `ws` class has the interface of a browser's WebSocket.
    WebSocketPolyfill: WebSocket as unknown as typeof globalThis.WebSocket,
    disableBc: true,
    params,
  });
  atEnd(t, () => {
    provider.destroy();
    // Destroying the document stops its awareness timer.
    doc.destroy();
  });
  return { doc, text: doc.getText("text"), provider };
}

/**
 * Waits for at most 15 s until a condition on awareness states holds. After 15 s, clients renew their states anyway, so
 * a longer wait would hide a lost message.
 */
export async function beforeRenewal(holds: () => boolean): Promise<void> {
  await until(holds.toString(), holds, 15_000);
}
