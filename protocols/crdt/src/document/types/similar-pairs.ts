/**
 * Finds out which old paragraph has become which new one, by the words that they share. Of all pairings that keep the
 * order, it takes the one with the greatest total similarity: a heaviest common subsequence (Jacobson and Vo, CPM
 * 1992).
 */

interface Paragraph {
  /** The first key describes the exact content, and the last one the kind. Only paragraphs of one kind are paired. */
  readonly keys: readonly string[];
  readonly text?: string;
}

/** A series of pairs, given by its last pair. */
interface Chain {
  readonly pair: readonly [old: number, wanted: number];
  /** The sum of the similarities of all pairs in the series. */
  readonly weight: number;
  readonly before: Chain | undefined;
}

/** A word, or one character of a script that is written without spaces. */
export const WORD: RegExp = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]|[\p{L}\p{M}\p{N}]+/gu;
/**
 * Bounds the running time for frequent words. The n-th old paragraph with a word is compared only with the new
 * paragraphs n − REACH to n + REACH among those that have it. Its rarest words come first, and the others are
 * skipped once there are 2 × REACH paragraphs to compare it with.
 */
const REACH = 16;
/** Two paragraphs are unrelated unless they share this part of the shorter one's words. */
const MIN_SHARE = 1 / 3;
/** The similarity of equal paragraphs without words. It is low, because nobody can have a cursor in their text. */
const WORDLESS = 0.01;

/** Returns the indexes of corresponding paragraphs, which ascend in both lists. */
export function similarPairs(old: readonly Paragraph[], wanted: readonly Paragraph[]): Chain["pair"][] {
  const wantedWords = wanted.map(wordsIn);
  const copies = copiesOf(old, wanted);
  const taken = new Set(copies.values());
  const occurrences = new Map<string, { readonly places: number[]; seen: number }>();
  for (const [place, words] of wantedWords.entries()) {
    for (const word of taken.has(place) ? [] : words) {
      const known = occurrences.get(word);
      if (known === undefined) occurrences.set(word, { places: [place], seen: 0 });
      else known.places.push(place);
    }
  }
  const chains = new Chains(wanted.length);
  /** How far the last unchanged paragraph has moved. Those after it have probably moved as far. */
  let shift = 0;
  for (const [at, paragraph] of old.entries()) {
    const copy = copies.get(at);
    if (copy !== undefined) shift = copy - at;
    const words = copy === undefined ? wordsIn(paragraph) : wantedWords[copy]!;
    const candidates = new Set(at + shift < wanted.length ? [at + shift] : []);
    // An unchanged paragraph is compared only with its copy, which keeps a large document with few changes fast.
    const lists = copy === undefined ? [...words].flatMap((word) => occurrences.get(word) ?? []) : [];
    for (const known of lists.toSorted((a, b) => a.places.length - b.places.length)) {
      const rank = known.seen++;
      if (candidates.size > 2 * REACH) continue;
      for (const place of known.places.slice(Math.max(0, rank - REACH), rank + REACH)) candidates.add(place);
    }
    // Go from right to left, so that no chain uses this old paragraph twice.
    for (const place of [...candidates].toSorted((a, b) => b - a)) {
      if (paragraph.keys.at(-1) !== wanted[place]!.keys.at(-1)) continue;
      const isEqual = paragraph.keys[0] === wanted[place]!.keys[0];
      const similarity =
        paragraph.text === "" ? Number(isEqual) * WORDLESS : similarityOf(words, wantedWords[place]!, isEqual);
      if (similarity === 0) continue;
      const before = chains.heaviestBefore(place);
      chains.add({ pair: [at, place], weight: (before?.weight ?? 0) + similarity, before });
    }
  }
  const pairs: Chain["pair"][] = [];
  for (let chain = chains.heaviestBefore(wanted.length); chain !== undefined; chain = chain.before)
    pairs.push(chain.pair);
  return pairs.toReversed();
}

/** Returns the new place of each old paragraph whose exact content occurs once in each list. */
function copiesOf(old: readonly Paragraph[], wanted: readonly Paragraph[]): ReadonlyMap<number, number> {
  const singlesIn = (paragraphs: readonly Paragraph[]) => {
    const places = new Map<string, number | undefined>();
    for (const [at, { keys }] of paragraphs.entries()) places.set(keys[0]!, places.has(keys[0]!) ? undefined : at);
    return places;
  };
  const [places, copies] = [singlesIn(wanted), new Map<number, number>()];
  for (const [key, at] of singlesIn(old)) {
    const place = places.get(key);
    if (at !== undefined && place !== undefined) copies.set(at, place);
  }
  return copies;
}

/** A Fenwick tree of chains, by the place of their last new paragraph. */
class Chains {
  private readonly heaviest: (Chain | undefined)[];

  constructor(places: number) {
    this.heaviest = Array.from({ length: places + 1 }, () => undefined);
  }

  add(chain: Chain): void {
    for (let at = chain.pair[1] + 1; at < this.heaviest.length; at += at & -at) {
      if (chain.weight > (this.heaviest[at]?.weight ?? 0)) this.heaviest[at] = chain;
    }
  }

  heaviestBefore(place: number): Chain | undefined {
    let best: Chain | undefined;
    for (let at = place; at > 0; at -= at & -at) {
      if ((this.heaviest[at]?.weight ?? 0) > (best?.weight ?? 0)) best = this.heaviest[at];
    }
    return best;
  }
}

/** Returns a paragraph's distinct words. Its exact content stands in if it has none, as with an image. */
function wordsIn({ keys, text = "" }: Paragraph): ReadonlySet<string> {
  return new Set(text.toLowerCase().match(WORD) ?? [keys[0]!]);
}

/**
 * Returns 0 for unrelated paragraphs. Otherwise the number of shared words decides, and then how little else
 * differs. The result is a logarithm, so that one long paragraph does not outweigh several short ones.
 */
function similarityOf(one: ReadonlySet<string>, other: ReadonlySet<string>, isEqual: boolean): number {
  let shared = 0;
  for (const word of one) if (other.has(word)) shared++;
  if (shared < MIN_SHARE * Math.min(one.size, other.size)) return 0;
  return Math.log2(1 + shared + (isEqual ? 1 : shared / (one.size + other.size)));
}
