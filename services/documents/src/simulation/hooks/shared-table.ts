/**
 * Several instances without disks that share one table. They load, store, drop, replace and delete the same pages at
 * once, while browsers edit offline and return to any of them. The rows are stored in merged and in re-encoded form.
 *
 * Each page has a model, which gets every acknowledged edit directly. In the end the row must equal the model. Browsers
 * do not return for that check, because they would repair a loss.
 *
 * Half of the pages get one backup again and again, by calls that may overlap. The others are overwritten in _rounds_: some
 * instances make the same call, and the next round, with other content, begins only when all of them have succeeded.
 *
 * Sometimes a row loses its commits, as in a failover of the database, while an instance has the page open.
 */

import { covers, Doc, idsOf, mergeUpdates, SharedArray, SharedText } from "@quorate/crdt/document";
import type { Random } from "@quorate/kernel";
import type { Guarantee } from "@quorate/simulation";

import type { Answer } from "../../gateway/administration.ts";
import type { HookCall } from "../../hooks/hook-calls.ts";
import { copyOf } from "../../hooks/readable.ts";
import { emptyNotes, letterOf, lettersOf, paragraphsOf, ROOT } from "../notes.ts";
import type { Run } from "./application.ts";
import { Instance } from "./instance.ts";

export const TABLE_GUARANTEES: readonly Guarantee[] = [
  { name: "row-keeps", sentence: "a row that instances share gets every acknowledged edit, and no other change" },
  { name: "row-once", sentence: "nothing appears twice in a row, however many instances have replaced it" },
  { name: "row-replaced", sentence: "a replacement removes all that the row had before" },
  { name: "row-resent", sentence: "an open document is stored again if its row has lost edits, and only then" },
  {
    name: "row-last",
    sentence: "when a replacement or a deletion has succeeded, the row has its content and no older",
  },
];

interface Page {
  readonly name: string;
  row: Uint8Array;
  readonly model: Doc;
  readonly browsers: readonly Doc[];
  /** The content of all replacements of this page: the row at some earlier time. */
  backup: Uint8Array | undefined;
  /** The letters that a finished replacement must have removed. */
  readonly removed: Set<string>;
  /** What the row had before it lost its commits. */
  lost?: Uint8Array;
  /** Present if the page is overwritten in rounds. */
  readonly rounds: Rounds | undefined;
}

interface Rounds {
  /** The contents that the rounds choose from, so that each of them comes back after others. */
  readonly contents: readonly Uint8Array[];
  /** Number of instances whose call has yet to succeed. */
  running: number;
}

const INSTANCES = 3;
const BROWSERS = 3;
const HOOK_MS = 500;
/** With reliable hooks, an instance notices within this time that a row has lost its commits. */
const NOTICE_MS = 6 * HOOK_MS;
/** The browsers' client ids begin here, above that of the first content. */
const FIRST_BROWSER = 10;

export class SharedTable {
  private readonly run: Run;
  private readonly random: Random;
  private readonly instances: readonly Instance[];
  private readonly pages = new Map<string, Page>();
  private letters = 0;
  /** Number of edits and replacements that have no answer yet. */
  private running = 0;
  /** When the hooks stopped failing. */
  private reliableMs: number | undefined;

  constructor(run: Run, random: Random, plant: (instance: Instance) => void) {
    this.run = run;
    this.random = random;
    this.instances = Array.from({ length: INSTANCES }, () => {
      return new Instance(run, {
        random,
        hookMs: HOOK_MS,
        load: this.unreliable(({ document }) => this.pages.get(document)!.row),
        change: this.unreliable(({ document, update }) => this.store(this.pages.get(document)!, update)),
        onEdit: (name, update) => this.pages.get(name)!.model.apply(update),
        onResend: (name) => {
          if (this.pages.get(name)!.lost === undefined) run.violated("row-resent", `${name} has lost nothing`);
          run.mark("resent");
        },
      });
    });
    this.instances.forEach(plant);
    this.addPage();
  }

  operate(): void {
    const { random } = this;
    const page = this.pages.get(`shared ${this.pages.size - 1}`)!;
    const [instance, browser] = [this.instances[random.below(INSTANCES)]!, page.browsers[random.below(BROWSERS)]!];
    const choice = random.below(20);
    if (choice === 0) this.leave(page);
    else if (choice === 1) page.backup ??= page.row;
    else if (choice < 4 && page.rounds === undefined) this.replace(page);
    else if (choice < 4) this.beginRound(page, page.rounds!, instance);
    else if (choice < 6 && !instance.open.delete(page.name)) instance.open.add(page.name);
    else {
      // Nobody deletes in a page with rounds, so that a letter which is missing there was lost.
      this.edit(browser, page.rounds === undefined);
      const { rounds } = page;
      const isFollowed = rounds !== undefined && choice < 9;
      if (choice < 17) this.sync(page, browser, instance, () => isFollowed && this.beginRound(page, rounds, instance));
    }
  }

  /** Ends the failures of the hooks. Returns what has not happened yet, or checks the rows and returns undefined. */
  missing(): string | undefined {
    this.reliableMs ??= this.run.now;
    if (this.running > 0 || this.instances.some(({ store }) => store.changes.pending.size > 0)) {
      return "an instance has changes that are not in the shared table";
    }
    for (const { name, row, model, removed, lost } of this.pages.values()) {
      const doc = copyOf(row);
      if (lost !== undefined && !covers(idsOf(doc), idsOf(copyOf(lost)))) {
        if (this.run.now < this.reliableMs + NOTICE_MS) return `the row of ${name} has yet to get its lost edits back`;
        this.run.violated("row-resent", `the row of ${name} has not got its lost edits back`);
      }
      const [stored, wanted] = [lettersOf(doc), lettersOf(model)];
      if (stored !== wanted || !covers(idsOf(model), idsOf(doc))) {
        this.run.violated("row-keeps", `the row of ${name} has "${stored}", and the edits make "${wanted}"`);
      }
      for (const letter of stored) if (removed.has(letter)) this.run.violated("row-replaced", `${name} has ${letter}`);
    }
    return undefined;
  }

  /** Goes on to a new page. If an instance has all of the old one's row, it keeps the page open, and the row loses its commits. */
  private leave(page: Page): void {
    const { name, row } = page;
    const has = ({ store }: Instance): boolean =>
      store.isLoaded(name) && covers(idsOf(store.read(name)), idsOf(copyOf(row)));
    // A running replacement is checked against the row, so the row must not change under it.
    const keeper = this.running === 0 ? this.instances.find((each) => each.open.has(name) && has(each)) : undefined;
    for (const { open } of this.instances) open.delete(name);
    this.addPage();
    if (keeper === undefined) return;
    keeper.open.add(name);
    [page.lost, page.row] = [row, emptyNotes()];
  }

  private addPage(): void {
    const [name, row] = [`shared ${this.pages.size}`, emptyNotes()];
    const browsers = Array.from({ length: BROWSERS }, (_, at) => new Doc({ client: FIRST_BROWSER + at }));
    for (const browser of browsers) browser.apply(row);
    const contents = [1, 2].map(() => {
      const doc = copyOf(row);
      paragraphsOf(doc)[0]!.insert(0, letterOf(this.letters++));
      return doc.encode();
    });
    const rounds = this.random.chance(1, 2) ? { contents, running: 0 } : undefined;
    this.pages.set(name, { name, row, model: copyOf(row), browsers, backup: undefined, removed: new Set(), rounds });
  }

  private edit(browser: Doc, mayDelete: boolean): void {
    const { random } = this;
    const [list, paragraphs] = [browser.root(ROOT, SharedArray), paragraphsOf(browser)];
    const at = random.below(paragraphs.length + 1);
    if (at === paragraphs.length) list.push(SharedText.draft());
    else if (mayDelete && random.chance(1, 5)) return list.delete(at);
    paragraphsOf(browser)[at]!.insert(0, letterOf(this.letters++));
  }

  /** Exchanges a browser's and an instance's edits, as when the browser connects. */
  private sync({ name }: Page, browser: Doc, { gateway, store }: Instance, then: () => unknown): void {
    this.running++;
    gateway.admission.load(name, (hindrance) => {
      if (hindrance !== undefined) return void this.running--;
      const update = browser.encode(store.read(name).stateVector());
      browser.apply(store.read(name).encode());
      gateway.editing.store({ name, schema: 0, isFirst: false, update }, () => {
        this.running--;
        then();
      });
    });
  }

  /** Puts the page's backup back through some of the instances, at about the same time. */
  private replace(page: Page): void {
    const { random, run } = this;
    const backup = (page.backup ??= page.row);
    const kept = lettersOf(copyOf(backup));
    for (const { gateway } of this.instances) {
      if (random.chance(1, 3)) continue;
      this.running++;
      run.after(random.below(300), () => {
        const before = lettersOf(copyOf(page.row));
        gateway.administration.beginReplace(page.name, backup, ({ type }) => {
          this.running--;
          if (type !== "done") return;
          run.mark("replaced");
          for (const letter of before) if (!kept.includes(letter)) page.removed.add(letter);
        });
      });
    }
  }

  /** Begins a round through `first` and some other instances. Its content may be what `first` shows, stored or not. */
  private beginRound(page: Page, rounds: Rounds, first: Instance): void {
    const { random, run } = this;
    if (rounds.running > 0 || this.reliableMs !== undefined) return;
    const content = [...rounds.contents, first.store.read(page.name).encode(), undefined][random.below(4)];
    const wanted = content === undefined ? "" : lettersOf(copyOf(content));
    // An instance that has last read the row in the middle of a round may show a letter twice. That is no content to ask for.
    if (hasRepeats(wanted)) return;
    const older = [page.row, ...rounds.contents].map((update) => lettersOf(copyOf(update))).join("");
    const onDone = (): void => {
      this.running--;
      if (--rounds.running > 0) return;
      run.mark("overwritten");
      const letters = this.checkedLetters(page);
      if (wanted.split("").every((letter) => letters.includes(letter))) {
        if (older.split("").every((letter) => wanted.includes(letter) || !letters.includes(letter))) return;
      }
      run.violated("row-last", `${page.name} has "${letters}" after it was given "${wanted}"`);
    };
    for (const instance of this.instances) {
      if (instance !== first && random.chance(1, 2)) continue;
      this.running++;
      rounds.running++;
      run.after(random.below(50), () => this.overwrite(page.name, content, instance, onDone));
    }
  }

  /** Replaces a page, or deletes it if there is no content, and repeats the call until it has succeeded. */
  private overwrite(name: string, content: Uint8Array | undefined, instance: Instance, onDone: () => void): void {
    const reply = (answer: Answer<undefined>): void => {
      const isMissing = answer.type === "refused" && answer.reason.startsWith("there is no document");
      if (answer.type === "done" || isMissing) onDone();
      else this.overwrite(name, content, instance, onDone);
    };
    const { administration } = instance.gateway;
    if (content === undefined) administration.beginDelete(name, reply);
    else administration.beginReplace(name, content, reply);
  }

  /** Merges an update into its row in one step, as a hook does that locks the row. */
  private store(page: Page, update: Uint8Array): void {
    const merged = mergeUpdates([page.row, update]);
    const doc = new Doc({ client: 0 });
    doc.apply(merged);
    page.row = this.random.chance(1, 2) ? merged : doc.encode();
    // During a round, the row may have both a copy of an edit and the edit itself, which its instance has yet to delete.
    if ((page.rounds?.running ?? 0) === 0) this.checkedLetters(page);
  }

  private checkedLetters({ name, row }: Page): string {
    const letters = lettersOf(copyOf(row));
    if (hasRepeats(letters)) this.run.violated("row-once", `${name} has "${letters}"`);
    return letters;
  }

  /** Makes a hook unreliable. A call may fail, and may take effect or be answered long after it has timed out. */
  private unreliable<Asked, Result>(hook: (request: Asked) => Result): HookCall<Asked, Result> {
    const { random, run } = this;
    const isFaulty = (): boolean => this.reliableMs === undefined && random.chance(1, 15);
    const later = (task: () => void): void => void run.after(random.below(isFaulty() ? 2 * HOOK_MS : 30), task);
    return (request, reply, fail) =>
      later(() => {
        if (isFaulty()) return fail("down");
        const answer = hook(request);
        later(() => (isFaulty() ? fail("lost") : reply(answer)));
      });
  }
}

function hasRepeats(letters: string): boolean {
  return new Set(letters).size < letters.length;
}
