/** What operators can ask of the documents. */

import type { GroupCalls, Outcome } from "@quorate/service";
import { encode } from "@quorate/kernel";

import {
  commandCodec,
  type DocumentCommand,
  type DocumentResult,
  type Version,
} from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { restoring } from "../state/restoring.ts";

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

/** Each attempt copies the document, and blocks the node meanwhile. */
const RESTORE_ATTEMPTS = 3;

export class Administration {
  private readonly documents: DocumentStore;
  private readonly calls: GroupCalls<DocumentResult>;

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
    return this.execute({ type: "keep", name, label }).then(answerOf);
  }

  delete(name: string): Promise<Answer<undefined>> {
    return this.execute({ type: "delete", name }).then(answerOf);
  }

  /**
   * Gives a document the content of a version, as an edit. The current state is kept as a version before. If another
   * restore is executed first, the edit is computed again.
   */
  async restore(name: string, versionMs: number): Promise<Answer<undefined>> {
    const found = await this.read(() => this.documents.documents.get(name)?.versionAt(versionMs));
    if (found.type !== "done") return found;
    if (found.value === undefined) {
      return { type: "refused", reason: `${name} has no version of that time` };
    }
    return this.restoreFrom(name, found.value, RESTORE_ATTEMPTS);
  }

  private async restoreFrom(
    name: string,
    version: Version,
    attempts: number,
  ): Promise<Answer<undefined>> {
    const restores = this.documents.documents.get(name)?.restores ?? 0;
    const update = restoring(this.documents.read(name), version.packed);
    const versionMs = version.timeMs;
    const outcome = await this.execute({ type: "restore", name, versionMs, restores, update });
    // This node has applied the other restore before the command that was refused.
    if (isConflict(outcome) && attempts > 1) return this.restoreFrom(name, version, attempts - 1);
    return answerOf(outcome);
  }

  private read<T>(value: () => T): Promise<Answer<T>> {
    return new Promise((resolve) => {
      this.calls.read("linearizable", ({ type }) => {
        resolve(type === "done" ? { type, value: value() } : { type: "unavailable" });
      });
    });
  }

  private execute(command: DocumentCommand): Promise<Outcome<DocumentResult>> {
    return new Promise((resolve) => {
      this.calls.execute(encode(commandCodec, command), resolve);
    });
  }
}

function isConflict(outcome: Outcome<DocumentResult>): boolean {
  if (outcome.type !== "done") return false;
  return outcome.result.type === "refused" && outcome.result.reason === "conflict";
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
