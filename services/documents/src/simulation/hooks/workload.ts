/**
 * The workload for hooks. Users open new documents through several nodes at once and edit them. Meanwhile the
 * application's hooks fail, and it bans users and locks documents. Delivered documents are unloaded and loaded again.
 */

import type { NodeId, Random } from "@quorate/kernel";
import type { Link, LinkHandler, ServiceWorkload } from "@quorate/simulation";

import type { DocumentGateway } from "../../gateway/gateway.ts";
import { DocumentStore } from "../../state/document-store.ts";
import type { PlantedBug } from "../bugs.ts";
import type { Down, Up } from "../link-channel.ts";
import { acceptLink, simulatedGateway, unlessLost } from "../node.ts";
import { Application, type Host, type Request, type Revoke, type Run, textOf } from "./application.ts";
import { BUGS } from "./bugs.ts";
import { Visitor } from "./visitor.ts";

const VISITORS = 6;
const USERS = 3;
const CHANGE_MS = 200;
const OUTAGE_MS = 3000;

export class HooksWorkload implements ServiceWorkload<DocumentStore, Request, Down> {
  private readonly run: Run;
  private readonly bug: PlantedBug | undefined;
  private readonly application: Application;
  private readonly visitors: Visitor[] = [];
  private clients = 0;
  /** Number of the newest document. */
  private newest = 0;
  private nextMs = 0;

  constructor(run: Run) {
    this.run = run;
    this.bug = BUGS.find(({ name }) => name === run.bug);
    this.application = new Application(run);
  }

  machine(): DocumentStore {
    const store = new DocumentStore();
    this.bug?.inStore?.(store);
    return store;
  }

  gateway(host: Host): (link: Link<Down>) => LinkHandler<Request> {
    const { application, run } = this;
    const { machine } = host;
    const gateway = simulatedGateway(host, run, { ...application.hooks(host), changeMs: CHANGE_MS });
    this.bug?.inGateway?.(gateway);
    const { onUpdate, onUnload } = machine;
    /** The letters of each document after its last update on this node, and the documents that were unloaded since. */
    const [letters, unloaded] = [new Map<string, string>(), new Set<string>()];
    machine.onUnload = (name) => {
      unloaded.add(name);
      onUnload(name);
    };
    machine.onUpdate = (name, update) => {
      if (unloaded.delete(name)) application.checkReloaded(name, machine.read(name), letters.get(name) ?? "");
      letters.set(name, textOf(machine.read(name)));
      application.checkTemplate(name, machine.read(name));
      application.checkRevoked(name, machine.read(name));
      application.checkComplete(name, machine.read(name), update);
      onUpdate(name, update);
    };
    return (link) => {
      const handler = acceptLink(host, gateway, link);
      return {
        onMessage: (up) => {
          if (up instanceof Uint8Array || up.type === "open") handler.onMessage(up);
          else if (up.type === "revoke" || up.type === "revokeDocument") this.revoke(gateway, up);
          else if (up.type === "unload") gateway.log.execute(up, () => {});
        },
        onClose: () => handler.onClose(),
      };
    };
  }

  operate(_op: number, random: Random, node: NodeId): void {
    const { run, application, visitors } = this;
    if (application.isReliable || run.now < this.nextMs) return;
    this.nextMs = run.now + 1 + random.below(2 * run.settings["pauseMs"]!);
    const choice = random.below(20);
    if (choice < 3) {
      this.newest++;
      for (const each of run.nodes) if (random.chance(2, 3)) this.visit(each, random.below(USERS));
    } else if (choice < 6) this.visit(node, random.below(USERS));
    else if (choice === 6) application.downUntilMs = run.now + random.below(OUTAGE_MS);
    else if (choice === 7) this.ban(node);
    else if (choice < 11) this.recheck(node, choice === 8);
    else if (choice < 14) this.unloadAndVisit(node, `page ${this.newest - random.below(3)}`);
    for (const visitor of visitors) if (visitor.isOpen && random.chance(1, 3)) visitor.type();
  }

  /**
   * The liveness check after the faults have ended: a new document must open, and the nodes in `core` must report all
   * changes to the hook. Returns a description of what has not happened yet, or undefined.
   */
  missing(core: readonly NodeId[]): string | undefined {
    const { application, visitors, run } = this;
    if (!application.isReliable || !visitors.at(-1)!.isOpen) {
      application.isReliable = true;
      this.newest++;
      this.visit(core[0]!, 0);
    }
    if (!visitors.at(-1)!.isSynced) return "a new document is not opened";
    for (const node of core) {
      const machine = run.host(node)?.machine;
      if (machine?.changes.pending.size !== 0) return `${node} has changes that are not delivered`;
      for (const name of machine.documents.keys()) {
        unlessLost(() => application.checkDelivered(name, machine.read(name)));
      }
    }
    return undefined;
  }

  /**
   * Returns the name of one of the current users. Each ban shifts the names, so a new user takes the banned one's
   * place.
   */
  private userAt(index: number): string {
    return `user ${this.application.banned.size + index}`;
  }

  /** Asks to unload a document even if it is open or has undelivered changes, while a visitor opens it again. */
  private unloadAndVisit(node: NodeId, name: string): void {
    if (!this.application.hasRow(name)) return;
    this.request(node, { type: "unload", name });
    this.visit(node, 0, name);
  }

  private visit(node: NodeId, index: number, name = `page ${this.newest}`): void {
    const visit = { node, name, user: this.userAt(index), client: ++this.clients };
    const count = this.visitors.push(new Visitor(this.run, this.application, visit));
    if (count > VISITORS) this.visitors.shift()!.close();
  }

  private ban(node: NodeId): void {
    const user = this.userAt(0);
    this.application.banned.add(user);
    this.request(node, { type: "revoke", user });
  }

  /** Revokes the newest document. Unless it is also locked, its visitors are admitted again and may type on. */
  private recheck(node: NodeId, isLocking: boolean): void {
    const document = `page ${this.newest}`;
    if (isLocking) this.application.locked.add(document);
    this.request(node, { type: "revokeDocument", document });
  }

  private request(node: NodeId, command: Exclude<Request, Up>): void {
    const link = this.run.connect(node, { onMessage() {}, onClose() {} });
    link.send(command);
    link.close();
  }

  private revoke(gateway: DocumentGateway, command: Revoke): void {
    const { application, visitors } = this;
    const isLocked = "document" in command && application.locked.has(command.document);
    const affected = (): readonly Visitor[] =>
      visitors.filter(({ visit }) =>
        "user" in command ? visit.user === command.user : visit.name === command.document,
      );
    // Let the visitors type now as well, so that edits are on their way when the revocation is applied.
    for (const visitor of affected()) visitor.type();
    gateway.log.execute(command, ({ type }) => {
      if (type !== "done") return;
      this.run.mark("revoked");
      if ("user" in command) application.revoked.add(command.user);
      else if (isLocked) application.revokedDocuments.add(command.document);
      for (const visitor of affected()) visitor.type();
    });
  }
}
