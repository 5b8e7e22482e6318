/** What operators can ask of the documents. */

import type { GroupCalls, Outcome } from "@quorate/gateway";
import { encode } from "@quorate/kernel";

import { commandCodec, type DocumentCommand, type DocumentResult } from "./store/commands.ts";
import type { DocumentStore } from "./store/document-store.ts";
import { restoring } from "./store/restoring.ts";

export interface DocumentSummary {
  readonly name: string;
  /** In memory, with its versions. */
  readonly bytes: number;
  readonly edits: number;
  /** Time of the last edit, in milliseconds since 1970. */
  readonly changedMs: number;
}

export interface VersionSummary {
  /** Time of the last edit in it, in milliseconds since 1970: identifies the version. */
  readonly timeMs: number;
  readonly label: string;
  readonly bytes: number;
}

export type Answer<T> =
  | { readonly type: "done"; readonly value: T }
  | { readonly type: "refused"; readonly reason: string }
  /** This node cannot answer; nothing was changed. */
  | { readonly type: "unavailable" }
  /** The change may happen, now or later. */
  | { readonly type: "unknown" };

export class Administration {
  private readonly documents: DocumentStore;
  private readonly calls: GroupCalls<DocumentResult>;
  /** The last restore or deletion of each document, until it has ended. */
  private readonly changing = new Map<string, Promise<unknown>>();

  constructor(documents: DocumentStore, calls: GroupCalls<DocumentResult>) {
    this.documents = documents;
    this.calls = calls;
  }

  /** Documents in the order of their names: at most `limit` of those after a name. */
  list(after: string, limit: number): Promise<Answer<readonly DocumentSummary[]>> {
    return this.read(() => {
      let names: string[] = [];
      let last: string | undefined;
      for (const [name, { exists }] of this.documents.documents) {
        if (!exists || name <= after || (last !== undefined && name > last)) continue;
        names.push(name);
        if (names.length < 2 * limit) continue;
        names = names.toSorted().slice(0, limit);
        last = names.at(-1);
      }
      return names
        .toSorted()
        .slice(0, limit)
        .map((name) => {
          const { bytes, edits, changedMs } = this.documents.documents.get(name)!;
          return { name, bytes, edits, changedMs };
        });
    });
  }

  /** Undefined if there is no such document. */
  versions(name: string): Promise<Answer<readonly VersionSummary[] | undefined>> {
    return this.read(() => {
      const document = this.documents.documents.get(name);
      if (document?.exists !== true) return undefined;
      return document.versions.map(({ timeMs, label, packed }) => ({
        timeMs,
        label,
        bytes: packed.length,
      }));
    });
  }

  /** Keeps the current state as a version. */
  keep(name: string, label: string): Promise<Answer<undefined>> {
    return this.execute({ type: "keep", name, label });
  }

  delete(name: string): Promise<Answer<undefined>> {
    return this.inTurn(name, () => this.execute({ type: "delete", name }));
  }

  /** Gives a document the content of a version, as an edit. The current state is kept as a version before. */
  restore(name: string, timeMs: number): Promise<Answer<undefined>> {
    return this.inTurn(name, () => this.restoreNow(name, timeMs));
  }

  /** A restore takes several commands. Another one between them would double the content, and a deletion would miss it. */
  private async inTurn<T>(name: string, change: () => Promise<T>): Promise<T> {
    const own = (this.changing.get(name) ?? Promise.resolve()).then(change, change);
    this.changing.set(name, own);
    try {
      return await own;
    } finally {
      if (this.changing.get(name) === own) this.changing.delete(name);
    }
  }

  private async restoreNow(name: string, timeMs: number): Promise<Answer<undefined>> {
    // Read first: keeping another version may remove this one.
    const found = await this.read(() => {
      const { versions = [] } = this.documents.documents.get(name) ?? {};
      return versions.find((each) => each.timeMs === timeMs);
    });
    if (found.type !== "done") return found;
    const version = found.value;
    if (version === undefined) {
      return { type: "refused", reason: `${name} has no version of that time` };
    }
    // Before the state is kept, so that the update deletes no edit that the kept version lacks.
    const update = restoring(this.documents.read(name), version.packed);
    // Without a label, since those with one are few, and the operator's own.
    const kept = await this.keep(name, "");
    if (kept.type !== "done") return kept;
    const document = this.documents.documents.get(name);
    if (document?.exists !== true) {
      return { type: "refused", reason: `${name} was deleted meanwhile` };
    }
    return this.execute({ type: "edit", name, schema: document.schema, isFirst: false, update });
  }

  private read<T>(value: () => T): Promise<Answer<T>> {
    return new Promise((resolve) => {
      this.calls.read("linearizable", ({ type }) => {
        resolve(type === "done" ? { type, value: value() } : { type: "unavailable" });
      });
    });
  }

  private execute(command: DocumentCommand): Promise<Answer<undefined>> {
    return new Promise((resolve) => {
      this.calls.execute(encode(commandCodec, command), (outcome) => resolve(answerOf(outcome)));
    });
  }
}

function answerOf(outcome: Outcome<DocumentResult>): Answer<undefined> {
  if (outcome.type === "refused" && outcome.reason === "tooLarge") {
    return { type: "refused", reason: "the change is larger than an edit may be (8 MiB)" };
  }
  if (outcome.type === "refused") return { type: "unavailable" };
  if (outcome.type !== "done") return { type: "unknown" };
  const { result } = outcome;
  if (result.type === "refused") return { type: "refused", reason: result.text };
  return { type: "done", value: undefined };
}
