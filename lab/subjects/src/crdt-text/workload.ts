/**
 * The workload for the text CRDT. It edits replicas at random, checks that replicas with the same updates have the same
 * text, and waits until every replica has every update.
 */

import { encodeSnapshot, includes, snapshotOf } from "@quorate/crdt/document";
import type { Broken, Invariant, NodeId, Random } from "@quorate/kernel";
import { type Mark, RunError, type RunView, type Settled, type Workload } from "@quorate/lab";

import type { Edit, TextReplica, TextVocabulary } from "./replica.ts";

const SAME_TEXT: Invariant<unknown> = {
  name: "document-I1",
  sentence: "replicas with the same state vector and the same deletions have the same text",
};

export const INVARIANTS: readonly Invariant<unknown>[] = [SAME_TEXT];

export const MARKS: readonly Mark[] = [
  { name: "merged", text: "a replica receives missing updates in reply to its state vector" },
  { name: "waiting", text: "an update waits for an earlier one" },
];

const WORDS = ["red ", "fox ", "sky ", "old ", "tea ", "map "];
/**
 * Random edits are placed among the first `PLACES` characters that an author has typed, so that they often conflict.
 */
const PLACES = 12;

export class TextWorkload implements Workload<TextVocabulary, TextReplica> {
  private readonly run: RunView<TextVocabulary, TextReplica>;
  private readonly nodes: readonly NodeId[];
  private isChanged = false;
  /** The updates that all replicas must eventually include. It is set when the faults have stopped. */
  private target: readonly Uint8Array[] | undefined;

  constructor(run: RunView<TextVocabulary, TextReplica>, nodes: readonly NodeId[]) {
    this.run = run;
    this.nodes = nodes;
  }

  persisted(): void {
    this.isChanged = true;
  }

  noted(): void {
    this.run.mark("merged");
  }

  stepped(node: NodeId, { doc, text }: TextReplica): Broken | undefined {
    if (doc.isWaiting) this.run.mark("waiting");
    if (!this.isChanged) return undefined;
    this.isChanged = false;
    const stateVector = doc.stateVector().join();
    for (const name of this.nodes) {
      const other = name === node ? undefined : this.run.process(name);
      if (other === undefined || other.doc.stateVector().join() !== stateVector) continue;
      const [mine, theirs] = [text.toString(), other.text.toString()];
      if (mine === theirs) continue;
      const versions = [doc, other.doc].map((each) => encodeSnapshot(snapshotOf(each)).join());
      if (versions[0] !== versions[1]) continue;
      return { invariant: SAME_TEXT.name, text: `${node} has "${mine}", and ${name} "${theirs}"` };
    }
    return undefined;
  }

  ask(_op: number, random: Random, _node: NodeId, words?: readonly string[]): Edit {
    if (words !== undefined) return editOf(words);
    const after = { client: random.below(this.nodes.length + 1), clock: random.below(PLACES) };
    if (random.chance(1, 2)) return { after, remove: 1 + random.below(PLACES), insert: "" };
    return { after, remove: 0, insert: WORDS[random.below(WORDS.length)]! };
  }

  answered(): Settled {
    return { type: "served" };
  }

  /**
   * Waits until all replicas have the updates that existed when the faults stopped. Later ones do not count, because
   * clients keep editing.
   */
  missing(core: readonly NodeId[]): string | undefined {
    const docs = core.map((node) => this.run.process(node)!.doc);
    this.target ??= docs.map((doc) => doc.encode());
    const isComplete = this.target.every((update) => docs.every((doc) => includes(doc, update)));
    return isComplete ? undefined : "a replica lacks earlier updates";
  }
}

/**
 * Encodes an edit as the words of a run's `ask` action. For example, `1.4.2.ab` replaces the two characters after
 * character 1:4 by `ab`.
 */
export function wordsOf({ after, remove, insert }: Edit): readonly string[] {
  const numbers = [after.client, after.clock, remove].map(String);
  return insert === "" ? numbers : [...numbers, insert];
}

function editOf(words: readonly string[]): Edit {
  const [client = "", clock = "", remove = "", insert = ""] = words;
  if (words.length > 4 || ![client, clock, remove].every((word) => /^\d{1,9}$/.test(word))) {
    throw new RunError(`"${words.join(".")}" is no edit: CLIENT.CLOCK.REMOVE, then any text`);
  }
  const after = { client: Number(client), clock: Number(clock) };
  return { after, remove: Number(remove), insert };
}
