/** Users that edit one document through any node, and operators that keep and restore its versions. */

import type { Doc } from "@quorate/crdt/document";
import { encode, invariant, type NodeId, Random } from "@quorate/kernel";
import type { GatewayHost, Link, LinkHandler, ServiceWorkload } from "@quorate/simulation";

import type { Permission } from "../gateway/access.ts";
import type { DocumentGateway } from "../gateway/gateway.ts";
import { commandCodec } from "../state/commands.ts";
import { DocumentStore } from "../state/document-store.ts";
import { BUGS, type PlantedBug } from "./bugs.ts";
import { Checker, idsOf } from "./checker.ts";
import { Editor, VALID_TOKEN } from "./editor.ts";
import type { Down, Run, Up } from "./link-channel.ts";
import { acceptLink, simulatedGateway, unlessLost } from "./node.ts";
import { emptyNotes, FIRST_CLIENT, lettersOf, NAME } from "./notes.ts";
import { PROVIDERS } from "./providers.ts";

type Host = GatewayHost<DocumentStore>;

const GRANTED: Permission = { type: "granted", canWrite: true, untilMs: Infinity };
const DENIED: Permission = { type: "denied", reason: "the token is not valid" };
/** Maximum time between two actions of a burst. */
const BURST_MS = 60;
/**
 * Once in this many operations, a node unloads the document from memory, as it would if the document were idle or
 * memory were short.
 */
const CLOSE_EVERY = 23;

export class DocumentsWorkload implements ServiceWorkload<DocumentStore, Up, Down> {
  private readonly run: Run;
  private readonly bug: PlantedBug | undefined;
  private readonly checker: Checker;
  private readonly editors: readonly Editor[];
  /**
   * For each node, one callback for each restore that it is running. If the node crashes, the callbacks tell the
   * checker that those restores have ended.
   */
  private readonly restores = new Map<NodeId, ((after: undefined) => void)[]>();
  private nextMs = 0;
  /** The nodes that must serve, once the faults have ended. */
  private core: readonly NodeId[] | undefined;

  constructor(run: Run) {
    this.run = run;
    this.bug = BUGS.find(({ name }) => name === run.bug);
    this.checker = new Checker((guarantee, text) => run.violated(guarantee, text));
    this.editors = Array.from({ length: run.settings["editors"]! }, (_, i) => {
      return new Editor(run, this.checker, FIRST_CLIENT + 1 + i, PROVIDERS[i % PROVIDERS.length]!);
    });
  }

  machine(node: NodeId): DocumentStore {
    for (const end of this.restores.get(node) ?? []) end(undefined);
    this.restores.set(node, []);
    const store = new DocumentStore();
    const edit = { type: "edit", name: NAME, schema: 0, isFirst: false, update: emptyNotes() } as const;
    store.apply(encode(commandCodec, edit), { timeMs: 0 });
    this.bug?.inStore?.(store);
    return store;
  }

  gateway(host: Host): (link: Link<Down>) => LinkHandler<Up> {
    const { machine, clock } = host;
    const gateway = simulatedGateway(host, this.run, {
      partBytes: this.run.settings["partBytes"]!,
      authorize: ({ token }, reply) => void clock.soon(() => reply(token === VALID_TOKEN ? GRANTED : DENIED)),
    });
    this.bug?.inGateway?.(gateway);
    const { onUpdate } = machine;
    machine.onUpdate = (name, update) => {
      if (update.length > this.run.settings["partBytes"]!) this.run.mark("split");
      if (this.checker.forbidden.size > 0) this.checker.checkAccess(host.node, machine.read(name));
      onUpdate(name, update);
    };
    return (link) => this.accept(host, gateway, link);
  }

  operate(op: number, random: Random, node: NodeId): void {
    const { run, editors, core } = this;
    if (op % CLOSE_EVERY === 0) this.close(node);
    if (core !== undefined || run.now < this.nextMs) return;
    if (this.nextMs === 0) {
      for (const [i, each] of editors.entries()) each.connect(run.nodes[i % run.nodes.length]!);
    }
    // Act in bursts of three actions on average. Actions that are close in time race with each other, so fewer are
    // needed to find bugs.
    this.nextMs = run.now + 1 + random.below(random.chance(2, 3) ? BURST_MS : 6 * run.settings["pauseMs"]!);
    const editor = editors[random.below(editors.length)]!;
    const choice = random.below(12);
    if (choice === 0) return this.ask(node, { type: "keep" });
    if (choice === 1) {
      const restore = { type: "restore", choice: random.below(1000) } as const;
      if (random.chance(1, 2)) this.ask(run.nodes[random.below(run.nodes.length)]!, restore);
      return this.ask(node, restore);
    }
    if (choice === 2) editor.sendBadToken();
    else if (choice === 3) editor.disconnect();
    else if (choice === 4 || (editor.node === undefined && random.chance(2, 3))) editor.connect(node);
    if (random.chance(1, 8)) editor.paste(random);
    for (let edits = random.below(3); edits >= 0; edits--) editor.edit(random);
  }

  stepped({ machine }: Host): void {
    const document = machine.documents.get(NAME)!;
    const refs = new Set(document.versions.map(({ content }) => content.ref));
    for (const content of [document["content"], document.base]) if (content !== undefined) refs.add(content.ref);
    invariant(refs.size === machine.values.count, "each value belongs to a document or a version");
  }

  /**
   * The liveness check: clients that stay connected must get all updates without syncing again. Returns what is still
   * missing.
   */
  missing(core: readonly NodeId[]): string | undefined {
    const { editors } = this;
    if (this.core === undefined) editors[0]!.edit(new Random(0));
    this.core = core;
    for (const [i, editor] of editors.entries()) {
      if (!core.some((node) => node === editor.node)) editor.connect(core[i % core.length]!);
    }
    const waiting = editors.find(({ isSynced }) => !isSynced);
    if (waiting !== undefined) return `${waiting.name} is not synced`;
    const ids = idsOf(editors[0]!.doc);
    const other = this.copies().find(([, doc]) => doc === undefined || idsOf(doc) !== ids);
    return other && `${other[0]} has other updates than ${editors[0]!.name}`;
  }

  ended(): void {
    for (const [owner, doc] of this.copies()) if (doc !== undefined) this.checker.checkCopy(owner, doc);
  }

  private copies(): readonly (readonly [owner: string, doc: Doc | undefined])[] {
    const { run, editors, core = [] } = this;
    return [
      ...editors.map(({ name, doc }) => [name, doc] as const),
      ...core.map((node) => [node, unlessLost(() => run.host(node)?.machine.read(NAME))] as const),
    ];
  }

  private close(node: NodeId): void {
    const machine = this.run.host(node)?.machine;
    unlessLost(() => machine?.close(machine.documents.get(NAME)!));
  }

  private ask(node: NodeId, request: Up): void {
    const link = this.run.connect(node, { onMessage() {}, onClose() {} });
    link.send(request);
    link.close();
  }

  private accept(host: Host, gateway: DocumentGateway, link: Link<Down>): LinkHandler<Up> {
    const handler = acceptLink(host, gateway, link, this.bug?.inConnection);
    return {
      onMessage: (up) => {
        if (up instanceof Uint8Array || up.type === "open") handler.onMessage(up);
        else if (up.type === "keep") gateway.log.execute({ type: "keep", name: NAME, label: "kept" }, () => {});
        else this.restore(host, gateway, up.choice);
      },
      onClose: () => handler.onClose(),
    };
  }

  private restore({ node, machine }: Host, gateway: DocumentGateway, choice: number): void {
    const { versions, restores } = machine.documents.get(NAME)!;
    const version = versions[choice % versions.length];
    if (version === undefined) return;
    const letters = (): string => lettersOf(machine.read(NAME));
    const end = unlessLost(() => {
      const kept = machine.readVersion(NAME, version);
      return this.checker.onRestore(lettersOf(kept), letters());
    });
    if (end === undefined) return;
    this.restores.get(node)!.push(end);
    gateway.administration.beginRestore(NAME, version.timeMs, ({ type }) => {
      if (type !== "done") return end(undefined);
      const isOnly = machine.documents.get(NAME)!.restores === restores + 1;
      this.run.mark(isOnly ? "version-restored" : "restores-overlap");
      end(isOnly ? letters() : undefined);
    });
  }
}
