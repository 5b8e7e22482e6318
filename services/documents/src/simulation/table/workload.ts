/**
 * Users and operators who work on a few documents through instances that share a table. Each simulated node is an
 * instance, so the simulator crashes and pauses them, but their consensus stays unused. Exchanges fail, and may commit
 * long afterwards.
 */

import { includes, SharedText } from "@quorate/crdt/document";
import { decode, type NodeId, type Random } from "@quorate/kernel";
import {
  type GatewayHost,
  type LinkHandler,
  rethrow,
  type ServiceRun,
  type ServiceWorkload,
} from "@quorate/simulation";

import type { DocumentGateway } from "../../gateway/gateway.ts";
import { copyOf } from "../../hooks/readable.ts";
import { TableLog } from "../../log/table-log.ts";
import type { Entry, Table, TableCall } from "../../log/table.ts";
import { commandCodec } from "../../state/commands.ts";
import { DocumentStore } from "../../state/document-store.ts";
import { differenceOf, replacing } from "../../state/restoring.ts";
import { rowOf } from "../../storage/rows.ts";
import { simulatedGateway } from "../node.ts";
import { letterOf } from "../notes.ts";
import { BUGS, type TableBug } from "./bugs.ts";
import { MemoryTable } from "./memory-table.ts";
import { Model, stateOf } from "./model.ts";

const ACTIONS = [
  "edit",
  "edit",
  "edit",
  "edit",
  "edit",
  "replace",
  "replace",
  "delete",
  "keep",
  "removeVersion",
  "revoke",
] as const;

interface Request {
  readonly action: (typeof ACTIONS)[number];
  readonly name: string;
}

export type Run = ServiceRun<DocumentStore, Request, never>;
type Host = GatewayHost<DocumentStore>;

interface Instance {
  readonly host: Host;
  readonly store: DocumentStore;
  readonly log: TableLog;
  readonly gateway: DocumentGateway;
}

const LIMITS = { unusedMs: 300, quietMs: 1500, tailBytes: 500, memoryLimitBytes: 1 << 20 };
/** The longest network delay of an ordinary request to the database, or of its answer. */
const TRAVEL_MS = 30;
/** A write that seemed to fail, because its answer never came, may still commit up to this much later. */
const LATE_MS = 1500;
/** Snapshots and large documents travel for longer, so that exchanges overtake them. */
const TRANSFER_MS = 120;

export class TableWorkload implements ServiceWorkload<DocumentStore, Request, never> {
  private readonly run: Run;
  private readonly bug: TableBug | undefined;
  private readonly table = new MemoryTable((entry) => this.onEntry(entry));
  private model = new Model();
  /** The source of new letters, client ids and names of instances. */
  private count = 0;
  /** The number of the only user who is admitted. Each revocation bans that user for good. */
  private user = 0;
  private nextMs = 0;
  private isReliable = false;

  constructor(run: Run) {
    this.run = run;
    this.bug = BUGS.find(({ name }) => name === run.bug);
    this.bug?.inTable?.(this.table);
  }

  machine(): DocumentStore {
    return new DocumentStore();
  }

  gateway(host: Host): () => LinkHandler<Request> {
    const [{ clock, random }, store] = [host, new DocumentStore()];
    const log = new TableLog({
      documents: store,
      clock,
      limits: LIMITS,
      instance: `${++this.count}`,
      hasHook: true,
      table: this.tableOf(host),
      isListening: () => false,
      onWarning: (text) => !text.endsWith("lost") && this.run.mark("started-over"),
      onError: rethrow,
    });
    const gateway = simulatedGateway({ ...host, machine: store }, this.run, {
      log,
      changeMs: 200,
      authorize: ({ token: user }, reply) =>
        reply(
          user === `${this.user}`
            ? { type: "granted", canWrite: true, untilMs: Infinity, user }
            : { type: "denied", reason: "banned" },
        ),
      load: (_request, reply) => void clock.after(random.below(200), () => reply({ title: letterOf(++this.count) })),
      change: (_change, reply, fail) =>
        void clock.soon(() => (this.isReliable || random.chance(1, 2) ? reply : fail)("")),
    });
    this.bug?.inLog?.(log, store);
    return () => ({ onMessage: (request) => this.act({ host, store, log, gateway }, request), onClose() {} });
  }

  operate(_op: number, random: Random, node: NodeId): void {
    const { run, table } = this;
    if (this.isReliable || run.now < this.nextMs) return;
    this.nextMs = run.now + 1 + random.below(400);
    if (random.chance(1, 30)) {
      if (table.rows.history.length > table.standby.history.length) run.mark("commits-lost");
      table.failOver();
      this.model = new Model();
      for (const entry of table.rows.history) this.model.apply(entry);
    }
    if (random.chance(1, 3)) table.standby = table.rows;
    // Two requests for one document race with each other. The documents in use change slowly.
    const name = `page ${Math.floor(run.now / 3000) + random.below(3)}`;
    for (const each of [node, run.nodes[random.below(run.nodes.length)]!]) {
      const link = run.connect(each, { onMessage() {}, onClose() {} });
      link.send({ action: ACTIONS[random.below(ACTIONS.length)]!, name });
      link.close();
    }
  }

  missing(): string | undefined {
    this.isReliable = true;
    for (const [name, { changes }] of this.model.stores)
      if (changes.pending.size > 0) return `${name} is not delivered`;
    return this.table.rows.log.length > 0 ? "the log has entries that no snapshot has replaced" : undefined;
  }

  private tableOf(host: Host): Table {
    const { run, table } = this;
    return {
      exchange: this.callOf(host, TRAVEL_MS, (request) => {
        const answer = table.exchange(this.bug?.inRequest?.(request, table) ?? request, 1 + Math.floor(run.now));
        if (answer.writtenAfter !== undefined) run.served();
        return answer;
      }),
      save: (request, reply, fail) =>
        this.callOf(host, TRANSFER_MS, () => table.save(request))(request, () => reply(), fail),
      fetch: this.callOf(host, TRANSFER_MS, (request) => {
        const answer = table.fetch(request);
        if (answer?.state !== undefined) run.mark("snapshot-fetched");
        return answer;
      }),
    };
  }

  /** @param execute - Returns undefined if the database refuses the request. */
  private callOf<Asked, Answer>(
    { clock, random }: Host,
    travelMs: number,
    execute: (request: Asked) => Answer | undefined,
  ): TableCall<Asked, Answer> {
    return (request, reply, fail) => {
      clock.after(random.below(travelMs), () => {
        if (!this.isReliable && random.chance(1, 50)) {
          const isDefinite = random.chance(1, 3);
          if (!isDefinite) this.run.after(random.below(LATE_MS), () => execute(request));
          return fail("lost", isDefinite);
        }
        const answer = execute(request);
        if (answer === undefined) return fail("lost", true);
        clock.after(random.below(!this.isReliable && random.chance(1, 200) ? 2 * LATE_MS : travelMs), () =>
          reply(answer),
        );
      });
    };
  }

  private act(instance: Instance, { action, name }: Request): void {
    const { store, log, gateway } = instance;
    if (action === "edit") this.edit(instance, name);
    else if (action === "replace")
      gateway.administration.beginReplace(name, { title: letterOf(++this.count) }, () => {});
    else if (action === "delete") gateway.administration.beginDelete(name, () => {});
    else if (action === "keep") log.execute({ type: "keep", name, label: "kept" }, () => {});
    else if (action === "removeVersion") {
      const versionMs = store.documents.get(name)?.versions.at(-1)?.timeMs ?? 0;
      log.execute({ type: "removeVersion", name, versionMs }, () => {});
    } else log.execute({ type: "revoke", user: `${this.user++}` }, () => {});
  }

  /** Lets a user open a document, and write its title or type a letter a little later. */
  private edit(instance: Instance, name: string): void {
    const [{ host, store, log, gateway }, { run, table }] = [instance, this];
    const [{ era }, { position }] = [table, table.rows];
    gateway.opener.open(name, { token: `${this.user}`, headers: {}, parameters: {} }, (admitted) => {
      if (admitted.type !== "granted") return;
      if (era === table.era && (log["era"] !== era || log["position"] < position)) {
        run.violated("fresh-reads", `${host.node} has opened ${name} without the latest commits`);
      }
      this.checkAgreement(instance, name);
      const id = ++this.count;
      const update = differenceOf(store.read(name).encode(), id, (doc) =>
        doc.root("text", SharedText).insert(0, letterOf(id)),
      );
      const edit = { name, update, schema: host.random.below(8) === 0 ? 0 : 1, isFirst: true, author: admitted.author };
      if (host.random.chance(1, 4)) {
        return gateway.editing.write(
          { ...edit, update: replacing(store.read(name), copyOf(rowOf({ title: letterOf(id) })!), id) },
          () => {},
        );
      }
      host.clock.after(host.random.below(300), () =>
        gateway.editing.store(edit, ({ type }) => {
          if (type !== "stored" || log["era"] !== table.era) return;
          const stored = this.model.stores.get(name)?.read(name);
          if (!stored || !includes(stored, update)) run.violated("durability", `${name} lacks an acknowledged edit`);
          this.checkAgreement(instance, name);
        }),
      );
    });
  }

  private checkAgreement({ host, store, log }: Instance, name: string): void {
    // An answer of the former primary may arrive after the failover.
    if (log["era"] !== this.table.era) return;
    const [own, wanted] = [stateOf(store, name), this.model.stateAt(name, log["position"])];
    if (own !== wanted)
      this.run.violated("agreement", `${host.node} has ${own} for ${name}, and the log makes ${wanted}`);
  }

  private onEntry(entry: Entry): void {
    const [{ run, table }, { name }] = [this, entry];
    const store = this.model.apply(entry);
    const title = store.read(name).root("title", SharedText).toString();
    if (title.length > 1) run.violated("one-content", `${name} has the titles ${title}`);
    const command = decode(commandCodec, entry.command);
    if (this.model.deleted.has(name) && store.documents.get(name)?.exists === true)
      run.violated("deletion", `${name} is back`);
    for (const { author } of command.type === "edits" ? command.edits : command.type === "write" ? [command] : []) {
      if (table.rows.revocations.some((each) => each.name === author?.user))
        run.violated("revocation", `a revoked user has edited ${name}`);
    }
  }
}
