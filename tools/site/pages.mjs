/**
 * Copies the Markdown of the repository into the folder from which VitePress builds the site. The pages are those in
 * `docs/` and all that they link to, directly or not: a source file becomes a page with its code, and a folder one with
 * a list. The working directory must be the root.
 */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { posix as path } from "node:path";

import { walk } from "../workspaces.mjs";
import { entryPoints } from "./entry-points.mjs";

/**
 * Matches the target of a link or an image. It also matches code, so that link-like text inside code can be skipped.
 */
const LINK = /```.*?```|`[^`]*`|(?<=\]\(|<img src=")([^)"\s]+)/gs;
/**
 * Matches a placeholder comment where the lab is to be embedded. The name comes from
 * apps/web/src/protocols/catalogue.ts.
 */
const LAB = /^<!-- lab: ([\w-]+) -->$/gm;
/** Matches a placeholder comment for a link to one of the lab's stories. */
const STORY = /^<!-- story: ([\w-]+) -->$/gm;
/**
 * Matches the pages that are meant to be read beside a clone. They link to hundreds of source files, and a page for
 * each would make the build take many minutes and gigabytes. So the site shows these links as plain text.
 */
const FOR_CLONES = /^docs\/internals\/(tours\/|glossary\.md)/;
/** Matches a relative link to anything but a Markdown page, and captures the link's text. */
const SOURCE_LINK = /\[([^\]]+)\]\(\.(?![^)]*\.md[#)])[^)\s]*\)/g;
/** Matches a comment that declares names for the compiler. The search would take a part of it for text. */
const GIVEN = /^<!-- given\n.*?^-->/gms;
const IMAGE = /\.(png|svg)$/;
const LANGUAGES = { ".json": "json", ".mjs": "js", ".sh": "sh", ".ts": "ts", ".tsx": "tsx", ".yaml": "yaml" };
/** Maps each entry point's source file to its API reference page, to which links to that file are redirected. */
const API = new Map([["package/src", "api/index.md"], ...entryPoints().map(({ source, page }) => [source, page])]);

/**
 * Writes every page of the site into `directory`.
 * @param home - The Markdown of the home page, which takes the place of the README.
 * @throws Error if a link leads to no file.
 */
export function writePages(directory, home) {
  const files = new Set(["README.md", ...documents()]);
  for (const file of files) {
    if (API.has(file)) continue;
    const page = pageOf(file);
    const copy = path.join(directory, page);
    mkdirSync(path.dirname(copy), { recursive: true });
    if (IMAGE.test(file)) cpSync(file, copy);
    else writeFileSync(copy, withLabs(withLinks(file, files, home).replaceAll(GIVEN, ""), page));
  }
}

/** The Markdown files in `docs/`. */
export function documents() {
  const files = walk("docs").map((file) => file.replaceAll("\\", "/"));
  return files.filter((file) => file.endsWith(".md"));
}

/** The sidebar: the headings of docs/README.md with their links, and the entry points. */
export function sidebar() {
  const [, ...sections] = withLinks("docs/README.md", new Set()).split("\n## ");
  const api = entryPoints().map(({ name, page }) => ({ text: name, link: `/${page}` }));
  return sections.map((section) => {
    const [title] = section.split("\n");
    const links = section.matchAll(/^- \[(.*?)\]\(\.(.*?)\)/gm);
    const items = Array.from(links, ([, text, link]) => ({ text, link }));
    return { text: title, items: title === "API" ? items.concat(api) : items, collapsed: true };
  });
}

/** Returns the path of the site's page for a file or folder of the repository. */
function pageOf(file) {
  if (API.has(file)) return API.get(file);
  if (file === "README.md") return "index.md";
  if (file === "docs/README.md") return "contents.md";
  const place = file.startsWith("docs/") ? file.slice("docs/".length) : `source/${file}`;
  if (statSync(file).isDirectory()) return `${place}/index.md`;
  if (file.endsWith(".md") || IMAGE.test(file)) return place.replace(/README\.md$/, "index.md");
  return `${place}.md`;
}

/**
 * Returns a file's Markdown with its links rewritten to point at the site's pages. The target of each link is added to
 * `linked`.
 */
function withLinks(file, linked, home) {
  if (statSync(file).isDirectory()) return linksReplaced(listing(file), file);
  if (!file.endsWith(".md")) return code(file);
  const markdown = file === "README.md" ? home : readFileSync(file, "utf8");
  return linksReplaced(FOR_CLONES.test(file) ? markdown.replaceAll(SOURCE_LINK, "$1") : markdown, path.dirname(file));

  function linksReplaced(text, folder) {
    return text.replaceAll(LINK, (all, link) => {
      if (link === undefined || /^([a-z]+:|#)/.test(link)) return all;
      const [name, anchor = ""] = link.split(/(?=#)/);
      const named = path.join(folder, name).replace(/\/$/, "");
      if (!existsSync(named)) throw new Error(`${file} links to ${link}, which does not exist`);
      const readme = path.join(named, "README.md");
      const target = existsSync(readme) ? readme : named;
      linked.add(target);
      return `./${path.relative(path.dirname(pageOf(file)), pageOf(target))}${anchor}`;
    });
  }
}

function withLabs(text, page) {
  const lab = path.relative(path.dirname(page), "lab/index.html");
  const withStories = text.replaceAll(STORY, (_, name) => {
    return `<p><a class="story" href="${lab}#story/${name}" target="_self">Watch the story, one step at a time</a></p>`;
  });
  return withStories.replaceAll(LAB, (_, name) => {
    return `<iframe class="lab" src="${lab}?embed#${name}" title="The lab: ${name}" loading="lazy"></iframe>`;
  });
}

function listing(folder) {
  const items = readdirSync(folder).map((name) => {
    const title = name.endsWith(".md") && /^# (.*)/.exec(readFileSync(path.join(folder, name), "utf8"))?.[1];
    return `- [${title || `\`${name}\``}](${name})\n`;
  });
  return `---\nsearch: false\n---\n\n# ${folder}\n\n${items.join("")}`;
}

function code(file) {
  const fence = "~".repeat(8);
  const block = `${fence}${LANGUAGES[path.extname(file)] ?? "text"}\n${readFileSync(file, "utf8").trimEnd()}\n${fence}`;
  return `---\nsearch: false\naside: false\n---\n\n# ${path.basename(file)}\n\n\`${file}\`\n\n${block}\n`;
}
