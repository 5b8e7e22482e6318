/**
 * The commands of one write to the table. Each entry must concern a single document, and its result must depend on that
 * document alone, because an instance may follow no other. So a command for several documents is split, and its result
 * is put together again.
 *
 * Revocations would break that rule, since they concern all documents. So the edits of revoked authors are refused
 * here, before they reach the log, and the database refuses the whole write if it knows of a later revocation that may
 * concern them.
 */

import { encode } from "@quorate/kernel";
import type { Reply } from "@quorate/service";

import {
  commandCodec,
  type DocumentCommand,
  type DocumentResult,
  type Edit,
  type EditResult,
} from "../state/commands.ts";
import { DONE, REVOKED } from "../state/document-store.ts";
import { IRREVOCABLE, type Revocations } from "../state/revocations.ts";
import type { TableWrite } from "./table.ts";

export interface Call {
  readonly command: DocumentCommand;
  readonly reply: Reply<DocumentResult>;
}

export class TableBatch {
  /** Each call, with a function that returns its result once {@link results} is complete. */
  readonly calls: Map<Call, () => DocumentResult> = new Map();
  readonly commands: TableWrite["commands"][number][] = [];
  readonly revocations: TableWrite["revocations"][number][] = [];
  readonly unrevoked: Set<string> = new Set();
  /** The result of each of the {@link commands}, once it has been applied. */
  readonly results: DocumentResult[] = [];
  /** The position before the first of the commands, once they have been written. */
  writtenAfter: number | undefined;
  bytes = 0;

  add(call: Call, known: Revocations): void {
    const { command } = call;
    let result = (): DocumentResult => DONE;
    if (command.type === "edits") result = this.addEdits(command.edits, known);
    else if (command.type === "write") {
      const accepted = this.accept(command, known);
      result = accepted === undefined ? () => REVOKED : this.append(command.name, accepted);
    } else if (command.type === "revoke") this.revocations.push({ scope: "user", name: command.user });
    else if (command.type === "revokeDocument") this.revocations.push({ scope: "document", name: command.document });
    else if (command.type === "delivered") {
      for (const receipt of command.receipts) this.append(receipt.name, { ...command, receipts: [receipt] });
    } else result = this.append(documentsOf(command)[0]!, command);
    this.calls.set(call, result);
  }

  /** Keeps the result of an entry, if that is one of this batch. */
  onApplied(position: number, result: DocumentResult): void {
    const at = position - (this.writtenAfter ?? Infinity) - 1;
    if (at >= 0 && at < this.commands.length) this.results[at] = result;
  }

  private addEdits(all: readonly Edit[], known: Revocations): () => DocumentResult {
    const byName = new Map<string, Edit[]>();
    const places = all.map((edit) => {
      const accepted = this.accept(edit, known);
      if (accepted === undefined) return undefined;
      return byName.getOrInsert(edit.name, []).push(accepted) - 1;
    });
    const entries = new Map(Array.from(byName, ([name, edits]) => [name, this.append(name, { type: "edits", edits })]));
    const resultOf = (place: number | undefined, at: number): EditResult => {
      if (place === undefined) return REVOKED;
      const result = entries.get(all[at]!.name)!();
      return result.type === "edits" ? result.results[place]! : result;
    };
    return () => ({ type: "edits", results: places.map(resultOf) });
  }

  /** Returns an edit as it goes into the log, or undefined if its author was revoked. */
  private accept<T extends Edit>(edit: T, known: Revocations): T | undefined {
    const { name, author } = edit;
    if (author === undefined) return edit;
    if (known.isRevoked(author, name)) return undefined;
    this.unrevoked.add(author.user).add(name);
    // An instance that fetches the document after a later revocation must still accept this edit.
    return { ...edit, author: { ...author, epoch: IRREVOCABLE } };
  }

  private append(name: string, given: DocumentCommand): () => DocumentResult {
    const command = encode(commandCodec, given);
    const at = this.commands.push({ name, command }) - 1;
    this.bytes += command.length;
    return () => this.results[at]!;
  }
}

/** Returns the documents that an instance must follow in order to learn a command's result. */
export function documentsOf(command: DocumentCommand): readonly string[] {
  if (command.type === "edits") return command.edits.map(({ name }) => name);
  if (command.type === "awaited") return [command.command.name];
  if (command.type === "renewContext") return [command.document];
  return "name" in command ? [command.name] : [];
}
