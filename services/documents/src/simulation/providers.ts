/** The three kinds of clients: our own, and models of the providers of hocuspocus 4.8 and y-websocket 3.1. */

import type { Doc } from "@quorate/crdt/document";

import { SyncProtocol } from "../client/sync-protocol.ts";
import { AUTH, authMessage, SYNC, syncMessage } from "../wire/messages.ts";

export const PROVIDERS = ["quorate", "hocuspocus", "y-websocket"] as const;
export type ProviderName = (typeof PROVIDERS)[number];

export interface Provider extends Pick<SyncProtocol, "isAnswered" | "begin" | "sendEdit" | "onSync" | "onAnswer"> {
  deferEdit(update: Uint8Array): void;
}

type Send = (message: Uint8Array) => void;

export function providerOf(name: ProviderName, doc: Doc, send: Send, partBytes: number): Provider {
  if (name === "quorate") return new SyncProtocol(doc, send, partBytes);
  return new YjsProvider(doc, send, name === "hocuspocus");
}

class YjsProvider implements Provider {
  private readonly doc: Doc;
  private readonly send: Send;
  private readonly isHocuspocus: boolean;
  /**
   * The edits made while offline. Hocuspocus sends them one by one after reconnecting, and does not count them as
   * unsynced.
   */
  private readonly queued: Uint8Array[] = [];
  private unsynced = 0;

  constructor(doc: Doc, send: Send, isHocuspocus: boolean) {
    this.doc = doc;
    this.send = send;
    this.isHocuspocus = isHocuspocus;
  }

  get isAnswered(): boolean {
    return !this.isHocuspocus || this.unsynced === 0;
  }

  begin(token: string): void {
    this.unsynced = 1;
    if (this.isHocuspocus) this.send(authMessage(AUTH.token, token));
    this.send(syncMessage(SYNC.step1, this.doc.stateVector()));
    for (const update of this.queued.splice(0)) this.send(syncMessage(SYNC.update, update));
  }

  sendEdit(update: Uint8Array): void {
    this.unsynced++;
    this.send(syncMessage(SYNC.update, update));
  }

  deferEdit(update: Uint8Array): void {
    if (this.isHocuspocus) this.queued.push(update);
  }

  onSync(type: number, payload: Uint8Array, origin: unknown): void {
    if (type === SYNC.step1) this.send(syncMessage(SYNC.step2, this.doc.encode(payload)));
    else this.doc.apply(payload, origin);
  }

  onAnswer(): void {
    this.unsynced = Math.max(0, this.unsynced - 1);
  }
}
