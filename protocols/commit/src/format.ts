/** The text format of this package's values in transcripts, traces and counterexamples. */

import type { Format } from "@quorate/kernel";

import type { CommitVocabulary } from "./atomic-commit.ts";
import type { TxId } from "./outcome.ts";
import type { Ballot } from "./ballot.ts";
import type { CommitNode } from "./commit-node.ts";

/** Formats a value as its type followed by its fields, such as `prepare a.1.1 [b c] floor 1`. */
function words(value: { readonly type: string }): string {
  const { type, ...fields } = value;
  return [type, fieldsText(fields, type)].join(" ").trimEnd();
}

/**
 * Formats a value's fields, each as its name and its value. The name is left out for strings and lists, and if it is
 * the same as `type`.
 */
function fieldsText(fields: object, type: string): string {
  const texts = Object.entries(fields).map(([name, field]: readonly [string, unknown]) => {
    if (typeof field === "string") return field;
    if (Array.isArray(field)) return `[${field.join(" ")}]`;
    return name === type ? String(field) : `${name} ${valueText(field)}`;
  });
  return texts.join(" ");
}

function valueText(value: unknown): string {
  if (typeof value !== "object" || value === null) return String(value);
  return "leader" in value ? ballotText(value as Ballot) : `(${fieldsText(value, "")})`;
}

/** Formats a ballot as round, leader and incarnation, such as `2.b.1`. The first ballot is `0`. */
function ballotText({ round, incarnation, leader }: Ballot): string {
  return round === 0 ? "0" : `${round}.${leader}.${incarnation}`;
}

/** Pending work of a node, with its transactions: `prepared a.1.1 a.1.2; undecided a.1.3`. */
function stateOf({ tallies, branches, announcements }: CommitNode): string {
  const groups = new Map<string, TxId[]>();
  const add = (group: string, tx: TxId): void => {
    groups.set(group, [...(groups.get(group) ?? []), tx]);
  };
  for (const [tx, { state }] of branches) add(state, tx);
  for (const tx of tallies.keys()) add("undecided", tx);
  for (const tx of announcements.keys()) add("not acknowledged", tx);
  if (groups.size === 0) return "idle";
  return [...groups].map(([group, txs]) => `${group} ${txs.join(" ")}`).join("; ");
}

export const commitFormat: Format<CommitVocabulary, CommitNode> = {
  message: words,
  record: words,
  request: words,
  response: words,
  output: words,
  note: words,
  state: stateOf,
};
