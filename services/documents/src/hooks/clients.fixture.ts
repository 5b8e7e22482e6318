/** Test support: real providers for the tests of hooks. */

import type { TestContext } from "node:test";

import { HocuspocusProvider, HocuspocusProviderWebsocket } from "@hocuspocus/provider";
import { WebSocket } from "ws";
import * as Y from "yjs";

import type { Editor } from "../service.fixture.ts";

type Open = (name: string, token?: () => string) => { provider: HocuspocusProvider; text: Y.Text };

/** Returns a function that opens documents on one hocuspocus connection. */
export function connect(t: TestContext, url: string, cookie: string = ""): Open {
  class WithCookie extends WebSocket {
    constructor(address: string) {
      super(address, { headers: { cookie } });
    }
  }
  const socket = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: WithCookie });
  t.after(() => socket.destroy());
  return (name: string, token?: () => string) => {
    const document = new Y.Doc();
    const provider = new HocuspocusProvider({ websocketProvider: socket, name, document, token: token ?? null });
    provider.attach();
    t.after(() => provider.destroy());
    return { provider, text: document.getText("text") };
  };
}

export function refusalOf({ provider }: Editor): Promise<{ code: number; reason: string }> {
  return new Promise((resolve) => provider.once("closed", resolve));
}
