/** A simulated user who opens a document once, with an empty replica, and types whether or not it has synced. */

import { Doc, SharedText } from "@quorate/crdt/document";
import { bytes, type NodeId, Reader, text, uint } from "@quorate/kernel";
import type { Link } from "@quorate/simulation";

import { addressOf, concat, MESSAGE, SYNC } from "../../wire/messages.ts";
import { type Down, messagesIn } from "../link-channel.ts";
import { type Provider, providerOf } from "../providers.ts";
import type { Application, Request, Run } from "./application.ts";

export interface Visit {
  readonly node: NodeId;
  readonly name: string;
  readonly user: string;
  /** The visitor's client id. Even ids use Hocuspocus, and odd ones y-websocket. */
  readonly client: number;
}

export class Visitor {
  readonly visit: Visit;
  isOpen = true;
  isSynced = false;
  private readonly run: Run;
  private readonly application: Application;
  private readonly doc: Doc;
  private readonly link: Link<Request>;
  private readonly provider: Provider;
  private readonly hasAddress: boolean;

  constructor(run: Run, application: Application, visit: Visit) {
    const { node, name, user, client } = visit;
    this.run = run;
    this.application = application;
    this.visit = visit;
    this.doc = new Doc({ client });
    this.hasAddress = client % 2 === 0;
    this.link = run.connect(node, { onMessage: (down) => this.onFrames(down), onClose: () => (this.isOpen = false) });
    const send = (message: Uint8Array): void =>
      this.link.send(this.hasAddress ? concat([addressOf(name), message]) : message);
    this.provider = providerOf(this.hasAddress ? "hocuspocus" : "y-websocket", this.doc, send, 0);
    if (!this.hasAddress) this.link.send({ type: "open", name, token: user });
    this.provider.begin(user);
  }

  type(): void {
    const stop = this.doc.onUpdate((update) => this.provider.sendEdit(update));
    this.doc.root("text", SharedText).insert(0, this.application.nextLetter(this.visit.user, this.visit.name));
    stop();
  }

  close(): void {
    this.link.close();
  }

  private onFrames(down: Down): void {
    if (typeof down === "number") return;
    for (const message of messagesIn(down)) {
      const reader = new Reader(message);
      if (this.hasAddress) text.read(reader);
      if (uint.read(reader) !== MESSAGE.sync) continue;
      const type = uint.read(reader);
      this.provider.onSync(type, bytes.read(reader), this);
      if (type === SYNC.step2) {
        this.isSynced = true;
        this.run.served();
      }
      if (this.isSynced) this.application.checkTemplate(this.visit.name, this.doc);
    }
  }
}
