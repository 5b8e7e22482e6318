/**
 * Decides what the site's search finds, and in which order. The browser downloads the whole index for the first search,
 * so it has the full text only of the pages that users read.
 */
import { sidebar } from "./pages.mjs";

/** The sidebar's groups for contributors. Their pages are found only by their titles. */
const FOR_CONTRIBUTORS = new Set(["Protocol rules", "Internals"]);

/** Matches the generated tables of measurements. They are mostly numbers, which nobody searches for. */
const MEASURED = /<!-- (bench|quorate compare) .*?<!-- end -->/gs;

/** Returns the options for VitePress's local search. */
export function searchOptions() {
  const groups = sidebar();
  const pagesOf = (wanted) => new Set(wanted.flatMap(({ items }) => items.map(({ link }) => link.slice(1))));
  const listed = pagesOf(groups);
  const forUsers = pagesOf(groups.filter(({ text }) => !FOR_CONTRIBUTORS.has(text)));
  /** Returns the part of a page's Markdown that goes into the index. Source files and their notes are not listed. */
  const indexed = (page, markdown) => {
    if (!listed.has(page)) return "";
    // Of the API reference, keep the names of the exports and of their methods.
    if (page.startsWith("api/")) return headings(markdown, /^(##? .*|### \w+\(\).*)$/gm);
    // The changelog's steps name calls and flags that are gone, so a search should not lead there.
    if (page.includes("CHANGELOG")) return headings(markdown, /^##? .*$/gm);
    return forUsers.has(page) ? markdown.replaceAll(MEASURED, "") : headings(markdown, /^# .*/m);
  };
  return {
    detailedView: false,
    _render: (markdown, env, md) => md.render(indexed(env.relativePath, markdown), env),
    miniSearch: { options: { processTerm }, searchOptions: { fuzzy: typosIn, boostDocument: weightOf } },
  };
}

function headings(markdown, pattern) {
  return (markdown.match(pattern) ?? []).join("\n\n");
}

// VitePress sends the functions below to the browser as text, so they cannot use anything else in this file.

/** Drops the words that occur everywhere, so that a question such as "how to take a lock" is ranked by its subject. */
function processTerm(term) {
  const word = term.toLowerCase();
  return /^(a|an|and|are|can|do|does|for|how|i|in|is|it|of|on|or|that|the|to|what|with|you|your)$/.test(word)
    ? null
    : word;
}

/**
 * Returns how many typing errors a word may have. One in a short word would turn "take" into "make", or "lock" into
 * "look".
 */
function typosIn(term) {
  return term.length > 5 ? 1 : 0;
}

/**
 * Returns the weight of a section in the results. Most visitors look for a guide, so the guides rank highest, and a
 * whole page about a subject ranks above a section of another page.
 */
function weightOf(id, _term, { title, titles }) {
  // Nobody types a name such as `parseSequencer` by chance, so whoever does wants its reference.
  if (id.includes("/api/") && /[a-z][A-Z]/.test(title)) return 1;
  if (/\/api\/|\/(internals|kernel|bench)\/|CHANGELOG|CONTRIBUTING|PROTOCOL/.test(id)) return 0.3;
  return (titles.length === 0 ? 2.5 : 1) * (/\/(guides|start|protocols)\//.test(id) ? 1.3 : 1);
}
