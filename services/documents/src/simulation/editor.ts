/** A simulated user who edits a local replica of the document, both online and offline. */

import { Doc, SharedMap } from "@quorate/crdt/document";
import { bytes, type NodeId, type Random, Reader, text, uint } from "@quorate/kernel";
import type { Link } from "@quorate/simulation";

import type { DocumentStore } from "../state/document-store.ts";
import { CLOSE } from "../wire/channel.ts";
import { addressOf, AUTH, authMessage, concat, MESSAGE, SYNC } from "../wire/messages.ts";
import type { Checker, ClientEdit } from "./checker.ts";
import { type Down, messagesIn, type Run, type Up } from "./link-channel.ts";
import { emptyNotes, NAME, paragraphsOf } from "./notes.ts";
import { type Provider, type ProviderName, providerOf } from "./providers.ts";

export const VALID_TOKEN = "valid";
const ADDRESS = addressOf(NAME);

interface Visit {
  readonly node: NodeId;
  readonly link: Link<Up>;
  readonly store: DocumentStore | undefined;
  /** How many edits, from all clients together, had been acknowledged when this connection began. */
  readonly acknowledged: number;
  /** Number of the client's unacknowledged edits at the moment when it sent its first SyncStep2 on this connection. */
  answered?: number;
  isSynced?: true;
  hasBadToken?: true;
}

export class Editor {
  readonly doc: Doc;
  readonly name: string;
  private readonly run: Run;
  private readonly checker: Checker;
  private readonly kind: ProviderName;
  private readonly provider: Provider;
  private readonly unacknowledged: ClientEdit[] = [];
  private visit: Visit | undefined;

  constructor(run: Run, checker: Checker, client: number, kind: ProviderName) {
    this.run = run;
    this.checker = checker;
    this.kind = kind;
    this.name = `client ${client} (${kind})`;
    this.doc = new Doc({ client });
    this.doc.apply(emptyNotes());
    this.provider = providerOf(kind, this.doc, (message) => this.send(message), run.settings["partBytes"]!);
  }

  /**
   * The node that the editor is connected to. It is undefined without a connection, or after the editor has sent an
   * invalid token.
   */
  get node(): NodeId | undefined {
    return this.visit?.hasBadToken === true ? undefined : this.visit?.node;
  }

  get isSynced(): boolean {
    return this.visit?.isSynced === true && this.provider.isAnswered;
  }

  connect(node: NodeId): void {
    const { run, checker } = this;
    this.disconnect();
    if (this.unacknowledged.length > 0 && this.kind === "quorate") run.mark("retried");
    for (const { letter } of this.unacknowledged) {
      checker.unsent.delete(letter);
      checker.forbidden.delete(letter);
    }
    const link = run.connect(node, {
      onMessage: (down) => this.onFrames(down),
      onClose: () => (this.visit = undefined),
    });
    this.visit = { node, link, store: run.host(node)?.machine, acknowledged: checker.acknowledged.length };
    if (this.kind === "y-websocket") link.send({ type: "open", name: NAME, token: VALID_TOKEN });
    this.provider.begin(VALID_TOKEN);
  }

  disconnect(): void {
    this.visit?.link.close();
    this.visit = undefined;
  }

  /** Renews the token with an invalid one. The user keeps editing. */
  sendBadToken(): void {
    if (this.visit === undefined || this.kind === "y-websocket") return;
    this.visit.hasBadToken = true;
    this.send(authMessage(AUTH.token, "invalid"));
  }

  /** Types or deletes a letter. */
  edit(random: Random): void {
    const paragraphs = paragraphsOf(this.doc);
    const paragraph = paragraphs[random.below(paragraphs.length)]!;
    const at = random.below(paragraph.length + 1);
    if (at === paragraph.length || random.chance(2, 3)) {
      const letter = this.checker.nextLetter();
      this.change(() => paragraph.insert(at, letter), letter);
    } else this.change(() => paragraph.delete(at, 1), "", paragraph.toJSON().charAt(at));
  }

  /** Inserts one value that is so large that it takes several messages and log entries. */
  paste(random: Random): void {
    const picture = new Uint8Array((1 + random.below(3)) * this.run.settings["partBytes"]!).fill(random.below(256));
    this.change(() => this.doc.root("pictures", SharedMap).set("title", picture));
  }

  private change(edit: () => void, letter: string = "", deleted: string = ""): void {
    const { visit, checker, provider } = this;
    if (letter !== "" && visit === undefined) checker.unsent.add(letter);
    if (letter !== "" && visit?.hasBadToken === true) checker.forbidden.add(letter);
    const stop = this.doc.onUpdate((update) => {
      this.unacknowledged.push({ update, letter, deleted });
      checker.onEdit(this.doc.client, { update, letter, deleted });
      if (visit === undefined) provider.deferEdit(update);
      else provider.sendEdit(update);
    });
    edit();
    stop();
  }

  private send(message: Uint8Array): void {
    this.visit?.link.send(this.kind === "y-websocket" ? message : concat([ADDRESS, message]));
  }

  private onFrames(down: Down): void {
    if (typeof down !== "number") {
      for (const message of messagesIn(down)) this.onMessage(this.visit!, new Reader(message));
    } else if (down >= CLOSE.malformed) this.onRefused(`close code ${down}`);
  }

  private onMessage(visit: Visit, reader: Reader): void {
    if (this.kind !== "y-websocket") text.read(reader);
    const type = uint.read(reader);
    if (type === MESSAGE.sync) this.onSync(visit, uint.read(reader), bytes.read(reader));
    else if (type === MESSAGE.syncStatus) {
      if (uint.read(reader) === 1) this.onAcknowledgement(visit);
      else this.onRefused("a negative acknowledgement");
    } else if (type === MESSAGE.auth && uint.read(reader) === AUTH.denied) {
      if (visit.hasBadToken === true) this.run.mark("token-refused");
      else this.onRefused(text.read(reader));
    }
  }

  private onSync(visit: Visit, type: number, payload: Uint8Array): void {
    this.provider.onSync(type, payload, this);
    if (type === SYNC.step1) visit.answered ??= this.unacknowledged.length;
    else this.checker.checkOrder(this.name, this.doc);
    if (type !== SYNC.step2) return;
    visit.isSynced = true;
    this.checker.checkCopy(this.name, this.doc, visit.acknowledged);
  }

  private onAcknowledgement(visit: Visit): void {
    const { run, provider, unacknowledged } = this;
    provider.onAnswer();
    if (!provider.isAnswered) return;
    // Hocuspocus may wrongly take the acknowledgement of an offline edit for that of a later edit. So for this
    // provider, count only the edits that it made before it sent its SyncStep2.
    const edits = unacknowledged.splice(0, this.kind === "hocuspocus" ? (visit.answered ?? Infinity) : Infinity);
    visit.answered = 0;
    if (edits.length === 0) return;
    const isRunning = run.host(visit.node)?.machine === visit.store;
    this.checker.onAcknowledged(edits, isRunning ? visit.store?.read(NAME) : undefined);
    run.served();
  }

  private onRefused(reason: string): void {
    this.run.violated("acceptance", `${this.name} is refused: ${reason}`);
  }
}
