/**
 * The licences of the packages that a bundle contains. Packages with the same terms share one copy, below their
 * copyright lines.
 */
import { readdirSync, readFileSync } from "node:fs";

/** Matches the lines that differ between copies of one licence: its title and its copyright lines. */
const OWN_LINES = /^[ \t#(]*((The )?(MIT|ISC) Licen[cs]e.*|Copyright (\(c\)|©|\d).*)$/gim;

/**
 * @param packages - The result of `bundledPackages`.
 * @throws if a package declares no licence.
 */
export function licences(packages) {
  const groups = new Map();
  for (const { head, terms } of packages.map(noticeOf)) {
    const words = terms.replaceAll(/\W+/g, " ");
    if (!groups.has(words)) groups.set(words, { heads: new Set(), terms });
    groups.get(words).heads.add(head);
  }
  const texts = Array.from(groups.values(), ({ heads, terms }) => [...heads, terms].join("\n\n"));
  return `${texts.join(`\n\n${"-".repeat(80)}\n\n`)}\n`;
}

function noticeOf({ name, version, license, directory }) {
  const read = (file) => readFileSync(`${directory}/${file}`, "utf8").trim();
  const whole = readdirSync(directory)
    .filter((file) => /^(licen[cs]e|notice|copying)/i.test(file))
    .map(read)
    .join("\n\n")
    .replaceAll(/^ +/gm, "");
  // If a package offers a choice between BSD and the GPL, we choose BSD.
  const hasChoice = /BSD.* OR GPL/.test(license);
  const text = hasChoice ? whole.split(/^GNU GENERAL PUBLIC LICENSE$/m)[0].trim() : whole;
  if (license === undefined && text === "") throw new Error(`${name} has no licence`);
  if (text === "")
    return {
      head: `${name} ${version}: ${license}`,
      terms: `These packages contain no licence file. The terms are at https://spdx.org/licenses/${license}.html.`,
    };
  // A long file may contain several licences. It is kept whole, so that each licence stays with its copyright holders.
  const own = text.length < 1500 ? (text.match(OWN_LINES) ?? []) : [];
  const head = [`${name} ${version}: ${license ?? "see below"}`, ...own].join("\n");
  return { head, terms: own.length === 0 ? text : text.replaceAll(OWN_LINES, "").trim() };
}
