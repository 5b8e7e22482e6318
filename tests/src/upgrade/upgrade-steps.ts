/** Reads the "Upgrading" section of the changelog, which has a subsection "From COMMIT" for each release. */

import fs from "node:fs";
import path from "node:path";

import { type Release, RELEASES } from "@quorate/testkit/releases";

import { ROOT } from "../package/installed-package.ts";

/**
 * Something that a release had, and that the current package lacks. It is given as the names that identify it, such as
 * `["--abandon", "quorate tx resolve"]`. A flag or an export needs the second name, because another command or entry
 * point may have one that is called the same.
 */
export type Removal = readonly string[];

/** The steps that a user of a release has to follow: those of its own subsection, and those of all later releases. */
export class UpgradeSteps {
  readonly #sentences: readonly string[];

  constructor(release: Release, changelog: string = fs.readFileSync(path.join(ROOT, "CHANGELOG.md"), "utf8")) {
    const prose = changelog.replaceAll(/^ *```.*?^ *```/gms, "");
    const section = prose.split(/^## /m).find((each) => each.startsWith("Upgrading\n")) ?? "";
    const releases = RELEASES.slice(RELEASES.indexOf(release));
    this.#sentences = section
      .split(/^### /m)
      .filter((subsection) => releases.some(({ name }) => subsection.startsWith(`From ${name}`)))
      // A sentence ends with a full stop, or with its heading, paragraph, item of a list or row of a table.
      .flatMap((subsection) => subsection.split(/\.\**\s|\n(?=\n| *(?:[-|]|\d+\.) )/));
  }

  /** Whether a step has this code span. */
  mentions(name: string): boolean {
    return this.#sentences.some((sentence) => spansOf(sentence).includes(name));
  }

  /**
   * Whether one sentence has the word "removed", and each of the removal's names as a code span. Other mentions do not
   * count, because the steps also name what to use instead, and many calls have common names such as `run`.
   */
  announces(removal: Removal): boolean {
    return this.#sentences.some(
      (sentence) => /\bremoved\b/.test(sentence) && removal.every((name) => spansOf(sentence).includes(name)),
    );
  }
}

function spansOf(sentence: string): readonly string[] {
  return Array.from(sentence.matchAll(/`([^`]+)`/g), ([, code]) => code!);
}
