/**
 * Copies the guides and the examples into the package, so that a user needs nothing but the package itself. The files
 * keep their places relative to each other, so most links work as they are.
 */
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

/** Pages outside `docs/` that the guides rely on, with their places in the package. */
const OTHER_PAGES = {
  "package/README.md": "README.md",
  "kernel/PROTOCOL.md": "PROTOCOL.md",
  "client/README.md": "client/README.md",
  "apps/cli/README.md": "apps/cli/README.md",
  "protocols/consensus/PROTOCOL.md": "protocols/consensus/PROTOCOL.md",
  "CHANGELOG.md": "CHANGELOG.md",
  "SECURITY.md": "SECURITY.md",
};
/**
 * Running an example leaves dependencies, builds, data and perhaps secrets in its folder. None of that is published.
 */
const SKIPPED = /^(\..*|node_modules|dist|data|package-lock\.json)$/;
const SHIPPED = /\.(md|png|svg|ts|json|html|css|sql)$/;
/** Matches a block or span of code, which is left alone, or else a link or an image. */
const CODE_OR_LINK = /^```[^]*?^```|`[^`\n]*`|!?\[((?:`[^`\n]*`|[^\]`])*)\]\(([^)\s#]+)(#[^)\s]*)?\)/gm;

/**
 * Writes the documentation into the package's directory, which must already have `deploy/`.
 *
 * @param sourceUrl - The address under which the repository's files can be read, if it is known. A link to a file that
 *   the package lacks leads there. Without an address, only the link's text remains.
 */
export function writeDocumentation(stage, sourceUrl) {
  const places = new Map([
    ...Object.entries(OTHER_PAGES).filter(([file]) => existsSync(file)),
    ...["docs", "examples"].flatMap(filesIn).map((file) => [file, file]),
  ]);
  for (const [file, place] of places) {
    mkdirSync(path.dirname(`${stage}/${place}`), { recursive: true });
    copyFileSync(file, `${stage}/${place}`);
  }
  const placeOf = (file) =>
    places.get(file) ?? (/^(docs|examples|deploy)\b/.test(file) && existsSync(`${stage}/${file}`) ? file : undefined);
  for (const [file, place] of places) {
    if (!file.endsWith(".md")) continue;
    const relink = (link, text, target, anchor = "") => {
      if (target === undefined || /^\w+:/.test(target)) return link;
      const source = path.posix.join(path.posix.dirname(file), target);
      const shipped = placeOf(source);
      const address = shipped
        ? path.posix.relative(path.posix.dirname(place), shipped) || "."
        : sourceUrl && `${sourceUrl}/${source}`;
      return address ? `${link.slice(0, link.lastIndexOf("]("))}](${address}${anchor})` : text;
    };
    writeFileSync(`${stage}/${place}`, readFileSync(file, "utf8").replaceAll(CODE_OR_LINK, relink));
  }
}

function filesIn(directory) {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const file = `${directory}/${entry.name}`;
    if (SKIPPED.test(entry.name)) return [];
    return entry.isDirectory() ? filesIn(file) : SHIPPED.test(file) ? [file] : [];
  });
}
