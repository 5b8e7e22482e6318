/**
 * The simulated application. Its hooks are slow, fail and hang, and it checks the arguments with which they are called.
 */

import { Doc, includes, isIncomplete, SharedText } from "@quorate/crdt/document";
import type { GatewayHost, Guarantee, ServiceRun } from "@quorate/simulation";

import type { Permission } from "../../gateway/access.ts";
import type { GatewayOptions } from "../../gateway/gateway.ts";
import type { HookCall } from "../../hooks/hook-calls.ts";
import type { DocumentChange } from "../../hooks/hooks.ts";
import type { DocumentCommand } from "../../state/commands.ts";
import type { DocumentStore } from "../../state/document-store.ts";
import type { Down, Up } from "../link-channel.ts";
import { letterOf } from "../notes.ts";

export type Host = GatewayHost<DocumentStore>;
export type Request = Up | Revoke | { readonly type: "unload"; readonly name: string };
export type Revoke = Extract<DocumentCommand, { type: "revoke" | "revokeDocument" }>;
export type Run = ServiceRun<DocumentStore, Request, Down>;

export const GUARANTEES: readonly Guarantee[] = [
  { name: "load-once", sentence: "all synced copies have the same first content, exactly once" },
  {
    name: "delivery",
    sentence: "each stored edit reaches the hook with its user, and a higher version has all of a lower one",
  },
  { name: "revocation", sentence: "an edit that a user makes after a revocation is not stored" },
  { name: "recheck", sentence: "a client that is checked again and keeps its access loses no edit" },
  { name: "context", sentence: "`load` gets a user's context, and `change` that of the last editor" },
  { name: "reload", sentence: "a document that was unloaded and loaded again has all of its stored edits" },
];

const DENIED: Permission = { type: "denied", reason: "banned" };
const HOOK_MS = 1000;
/** The longest time after which the application wants to be asked again about a client. */
const RECHECK_MS = 5000;
/** The first client id for the templates that the `load` hook returns. It is above the visitors' client ids. */
const FIRST_TEMPLATE = 1_000_000;

export class Application {
  readonly banned: Set<string> = new Set();
  /** The banned users whose revocation the cluster has confirmed. */
  readonly revoked: Set<string> = new Set();
  /** The documents that have become read-only, and those among them whose revocation the cluster has confirmed. */
  readonly locked: Set<string> = new Set();
  readonly revokedDocuments: Set<string> = new Set();
  /** Set once the faults have ended. */
  isReliable = false;
  /** The `change` hook fails until this time, as if its receiver were down. */
  downUntilMs = 0;
  private readonly run: Run;
  private loads = 0;
  /** The user who typed each letter. */
  private readonly users = new Map<string, string>();
  private readonly forbidden = new Set<string>();
  /** The letters that were reported to the `change` hook along with the user who typed them. */
  private readonly reported = new Set<string>();
  /** For each document, the initial content that its replicas have shown so far. */
  private readonly templates = new Map<string, string>();
  /** The change with the highest version, by document. */
  private readonly received = new Map<string, DocumentChange>();

  constructor(run: Run) {
    this.run = run;
  }

  hooks(host: Host): Pick<GatewayOptions, "authorize" | "load" | "change" | "hookMs"> {
    return {
      hookMs: HOOK_MS,
      authorize: this.unreliable(host, ({ token: user, document }): Permission => {
        if (this.banned.has(user)) return DENIED;
        const canWrite = !this.locked.has(document);
        const recheckMs = host.clock.wallMs() + host.random.below(RECHECK_MS);
        const context = JSON.stringify(user);
        return { type: "granted", canWrite, untilMs: Infinity, recheckMs, user, context };
      }),
      // Unless the document has a row, return different content each time, like an application that builds the template
      // anew.
      load: this.unreliable(host, ({ document, context }) => {
        if (context === undefined) this.run.violated("context", "load has got no context");
        if (this.hasRow(document)) return this.received.get(document)!.update;
        const doc = new Doc({ client: FIRST_TEMPLATE + this.loads });
        doc.root("template", SharedText).insert(0, letterOf(this.loads++));
        return doc.encode();
      }),
      change: (change, reply, fail) => {
        if (!this.isReliable && this.run.now < this.downUntilMs) return fail("down");
        this.unreliable(host, () => this.onChange(change))(change, reply, fail);
      },
    };
  }

  /** Whether the `change` hook has stored the document, so that `load` returns it. */
  hasRow(name: string): boolean {
    return this.received.has(name);
  }

  /** Checks that a reloaded document still has every letter of `before`, which was its text when it was unloaded. */
  checkReloaded(name: string, doc: Doc, before: string): void {
    const text = textOf(doc);
    this.run.mark("reloaded");
    for (const letter of before) if (!text.includes(letter)) this.run.violated("reload", `${name} has lost ${letter}`);
  }

  nextLetter(user: string, document: string): string {
    const letter = letterOf(this.users.size);
    this.users.set(letter, user);
    if (this.revoked.has(user) || this.revokedDocuments.has(document)) this.forbidden.add(letter);
    return letter;
  }

  /**
   * Checks that a replica contains exactly one initial content from the `load` hook, and the same one as all other
   * replicas. The replica is a node's or a synced client's.
   */
  checkTemplate(name: string, doc: Doc): void {
    const template = doc.root("template", SharedText).toString();
    if (template.length !== 1 || template !== (this.templates.get(name) ?? template)) {
      this.run.violated("load-once", `a copy of ${name} has the first content "${template}"`);
    }
    this.templates.set(name, template);
  }

  /** Checks that a node's replica has no letter that a user typed after being revoked. */
  checkRevoked(name: string, doc: Doc): void {
    for (const letter of textOf(doc)) {
      if (this.forbidden.has(letter)) this.run.violated("revocation", `${name} has ${letter}`);
    }
  }

  /** Checks that a stored update follows all earlier edits of its client. Visitors never send an edit twice. */
  checkComplete(name: string, doc: Doc, update: Uint8Array): void {
    if (isIncomplete(doc, update)) this.run.violated("recheck", `${name} has lost an earlier edit`);
  }

  /**
   * Checks that the hook has received every letter of a document, once the node regards all its changes as delivered.
   */
  checkDelivered(name: string, doc: Doc): void {
    for (const letter of textOf(doc)) {
      if (this.reported.has(letter)) continue;
      this.run.violated("delivery", `${letter} in ${name} was not delivered with its user`);
    }
  }

  private onChange(change: DocumentChange): void {
    if (change.context !== change.users.at(-1))
      this.run.violated("context", `a change of ${change.document} has another context`);
    const known = this.received.get(change.document);
    if (known?.version === change.version) this.run.mark("delivered-again");
    const [older, newer] = known !== undefined && known.version > change.version ? [change, known] : [known, change];
    if (older !== undefined && !includes(docOf(newer), older.update)) {
      this.run.violated("delivery", `a version of ${change.document} lacks edits of a lower one`);
    }
    this.received.set(change.document, newer);
    for (const letter of textOf(docOf(change))) {
      if (change.users.includes(this.users.get(letter)!)) this.reported.add(letter);
    }
  }

  /** Makes a hook unreliable: a call may fail before or after the hook has run, or answer too late. */
  private unreliable<Asked, Answer>(
    { clock, random }: Host,
    hook: (request: Asked) => Answer,
  ): HookCall<Asked, Answer> {
    return (request, reply, fail) => {
      const fate = this.isReliable ? "answer" : FATES[random.below(FATES.length)]!;
      if (fate === "fail") return void clock.soon(() => fail(fate));
      const answer = hook(request);
      const ms = random.below(fate === "slow" ? 2 * HOOK_MS : 50);
      clock.after(ms, () => (fate === "lost" ? fail(fate) : reply(answer)));
    };
  }
}

const FATES = ["fail", "lost", "slow", ...Array.from({ length: 7 }, () => "answer")];

function docOf({ update }: DocumentChange): Doc {
  const doc = new Doc({ client: 0 });
  doc.apply(update);
  return doc;
}

export function textOf(doc: Doc): string {
  return doc.root("text", SharedText).toString();
}
