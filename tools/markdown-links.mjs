/** Checks the relative links of Markdown files, with their anchors. The working directory must be the root. */
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

const CODE_BLOCK = /```.*?```/gs;
/** The anchors of each page that a link has led to. */
const anchors = new Map();

/** Returns a text for each link in this page that leads nowhere. */
export function linkFaults(file, text) {
  return [...text.replaceAll(CODE_BLOCK, "").matchAll(/\]\(([^)\s]+)\)/g)].flatMap(([, link]) => {
    if (/^([a-z]+:|<)/.test(link)) return [];
    const [place, anchor] = link.split("#");
    const target = place === "" ? file : path.join(path.dirname(file), place);
    if (!existsSync(target)) return `links to ${link}, which does not exist`;
    if (anchor === undefined || !target.endsWith(".md")) return [];
    return anchors.getOrInsertComputed(target, anchorsOf).has(anchor) ? [] : `links to ${link}, which is no heading`;
  });
}

/** Derives the anchors as GitHub does. A repeated heading gets a number. */
function anchorsOf(file) {
  const text = readFileSync(file, "utf8").replaceAll(CODE_BLOCK, "");
  const found = new Set(Array.from(text.matchAll(/<a (?:id|name)="([^"]+)"/g), ([, id]) => id));
  for (const [, heading] of text.matchAll(/^#+ (.*)/gm)) {
    const words = heading.replaceAll(/\]\([^)]*\)/g, "").toLowerCase();
    const slug = words.replaceAll(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-");
    let anchor = slug;
    for (let count = 1; found.has(anchor); count++) anchor = `${slug}-${count}`;
    found.add(anchor);
  }
  return found;
}
