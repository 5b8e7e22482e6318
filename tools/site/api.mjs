/**
 * The API reference: a page for each entry point of the package, from its docstrings. TypeDoc reads the built
 * declarations, since it needs TypeScript 6 and the sources are written for 7.
 */
import { Application } from "typedoc";
import { MarkdownPageEvent } from "typedoc-plugin-markdown";

import { assertFound, rewritten } from "../build/rewrite.mjs";
import { entryPoints } from "./entry-points.mjs";

/**
 * Name of an entry point's appendix page, which lists the types that its signatures use but that it does not export.
 */
const APPENDIX = "types";

const OPTIONS = {
  plugin: [import.meta.resolve("typedoc-plugin-markdown"), import.meta.resolve("typedoc-plugin-missing-exports")],
  tsconfig: "tools/site/tsconfig.api.json",
  name: "API",
  readme: "none",
  router: "module",
  entryFileName: "index",
  internalModule: APPENDIX,
  sort: ["source-order"],
  groupOrder: ["Functions", "Classes", "Variables", "Constructors", "Properties", "Accessors", "Methods", "*"],
  skipErrorChecking: true,
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  excludeProtected: true,
  hidePageHeader: true,
  hideBreadcrumbs: true,
  hideGroupHeadings: true,
  expandObjects: true,
  expandParameters: true,
  indexFormat: "table",
  parametersFormat: "table",
  useCustomAnchors: true,
  // Put all pages in one folder. Otherwise an entry point would get its own folder only if it has an appendix.
  flattenOutputFiles: true,
  logLevel: "Error",
};

/** Matches the titles of sections whose content is kept but whose heading is dropped. */
const GROUP = /^(Modules|Constructors|Properties|Accessors|Methods|Type Literal|\w+ Signature)$/;

/**
 * Matches a docstring's reference to an entry of the troubleshooting page. Docstrings give it as a plain path, because
 * a relative link would lead nowhere in an editor's tooltip.
 */
const HELP = /(?<=See )docs\/troubleshooting\.md(#[\w-]+)/g;
/** What {@link compact} looks for in TypeDoc's pages. */
const COMPACTED = [/\n\*{3}\n/, /^#+ Inherited from$/m, /^#+ Parameters$/m, /\| Description \|/, /^#+ Returns$/m];

/** Writes `index.md` and the pages of the entry points. */
export async function writeApi(directory) {
  const typedoc = await Application.bootstrapWithPlugins({
    ...OPTIONS,
    entryPoints: entryPoints().map(({ types }) => types),
    out: directory,
  });
  const originals = [];
  typedoc.renderer.on(MarkdownPageEvent.END, (page) => {
    originals.push(page.contents);
    const text = compact(page.contents).replaceAll(HELP, "[troubleshooting](../troubleshooting.md$1).");
    page.contents = page.model.name === APPENDIX ? asAppendix(text, page.model.parent.name) : text;
  });
  const project = await typedoc.convert();
  // Exports are sorted by name; their members keep the order of the source.
  for (const { children } of project.children.flatMap(({ groups }) => groups)) {
    children.sort((a, b) => a.name.localeCompare(b.name, "en"));
  }
  await typedoc.generateOutputs(project);
  if (typedoc.logger.hasErrors()) throw new Error("TypeDoc has failed");
  for (const pattern of [...COMPACTED, HELP]) assertFound(originals, pattern);
}

function asAppendix(text, entryPoint) {
  const head = `# Types within ${entryPoint}\n\nThe signatures of \`${entryPoint}\` use these types. They cannot be imported.`;
  return `---\nsearch: false\n---\n\n${rewritten(text, /^# .*/, head)}`;
}

/**
 * Shortens a generated page by removing sections that only repeat a signature. Only declarations keep their headings,
 * because the site's search lists every heading as a result.
 */
function compact(text) {
  let signature = "";
  const sections = text.replaceAll("\n***\n", "").split(/^(?=#{2,} )/m);
  const kept = sections.map((section, i) => {
    // Give the page's title an anchor that cannot collide with a declaration's anchor.
    if (i === 0) return rewritten(section, /^# .*/, "$& {#the-page}");
    const [, level, title, rest] = /^(#+) (.*)\n*([^]*)/.exec(section);
    signature = /^> .*/.exec(rest)?.[0] ?? signature;
    if (/\{#.*\}$|^Constructor$/.test(title)) return `${level.slice(0, 3)} ${title}\n\n${rest}`;
    if (GROUP.test(title)) return rest;
    if (/^(Inherited from|Implementation of|Overrides)$/.test(title)) return "";
    let body = rest;
    if (title.endsWith("Parameters")) body = describedRows(rest);
    if (title === "Returns") body = withoutType(rest, signature);
    return body.trim() === "" ? "" : `**${title}**\n\n${body}`;
  });
  return kept.join("");
}

/** Turns a table of parameters into a list, and keeps only the parameters that have a description. */
function describedRows(table) {
  const rows = table.includes("| Description |") ? table.matchAll(/^\| ([`<.].*?) \| (?:.* \| )?(.*) \|$/gm) : [];
  const items = Array.from(rows, ([, name, text]) => (text === "-" ? "" : `- ${name}: ${text}\n`));
  return `${items.join("")}\n`;
}

function withoutType(returns, signature) {
  const [first] = returns.split("\n");
  return signature.endsWith(first) ? returns.slice(first.length) : returns;
}
