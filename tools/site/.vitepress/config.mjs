import { slug } from "github-slugger";

import { rewritten } from "../../build/rewrite.mjs";
import { typeHovers } from "../hovers.mjs";
import { sidebar } from "../pages.mjs";
import { searchOptions } from "../search.mjs";

const ICON = "lab/icon.svg";

/** The changes to the theme's components for screen readers: each file's patterns, with their replacements. */
const ARIA_FIXES = {
  // The theme marks its search dialog as a button, and nests links inside options.
  "VPLocalSearchBox.vue": [
    [/role="button"[^]*?aria-haspopup="listbox"/, 'role="dialog" aria-modal="true"'],
    [/(:id="'localsearch-item-[^]*?role="option")\s*>\s*<a/, 'role="none"><a $1'],
    [/:aria-label="\[.*/, ""],
    [/<kbd :aria-label/g, '<kbd role="img" :aria-label'],
  ],
  // The theme has a main landmark on every page except the home page.
  "VPHome.vue": [[/class="VPHome"/, '$& role="main"']],
};

/** Returns a Vite plugin that rewrites one of the theme's components, and fails if the theme no longer has it. */
function ariaFix([file, fixes]) {
  let isFound = false;
  return {
    name: `aria-${file}`,
    enforce: "pre",
    transform(code, id) {
      if (!id.endsWith(file)) return undefined;
      isFound = true;
      return fixes.reduce((text, fix) => rewritten(text, ...fix), code);
    },
    generateBundle() {
      if (!isFound) throw new Error(`the theme no longer has ${file}`);
    },
  };
}

export default {
  title: "Quorate",
  description: "Raft, Paxos, Zab, gossip, atomic commit, CRDTs and blockchains in TypeScript.",
  srcDir: "dist/pages",
  cacheDir: "dist/cache",
  // Put the sidebar's data in one shared script instead of repeating it in every page.
  metaChunk: true,
  transformHead: ({ siteData }) => [["link", { rel: "icon", href: siteData.base + ICON }]],
  markdown: {
    // Give headings the same anchors as in the repository's Markdown.
    anchor: { slugify: slug },
    // The default colours have too little contrast.
    theme: { light: "github-light-high-contrast", dark: "github-dark-default" },
    codeTransformers: [typeHovers()],
    config({ renderer: { rules } }) {
      // Add `v-pre`, because Vue would otherwise evaluate `{{ … }}` in inline code.
      const render = rules.code_inline;
      rules.code_inline = (...all) => rewritten(render(...all), /<code/, "<code v-pre");
      // Mark the range in a benchmark's figure, such as "12 ms (9–15)", so that the style can give it a line of its
      // own.
      const renderText = rules.text;
      rules.text = (...all) =>
        renderText(...all).replace(/^([\d,.]+ \S+) (\([\d,.]+–[\d,.]+\))$/, '$1 <span class="range">$2</span>');
    },
  },
  vite: {
    plugins: Object.entries(ARIA_FIXES).map(ariaFix),
    // Raise the warning limit for the search index. It is one large file, but is only loaded at the first search.
    build: { chunkSizeWarningLimit: 1500 },
  },
  themeConfig: {
    logo: { src: `/${ICON}`, alt: "" },
    nav: [
      { text: "Which protocol?", link: "/start/which-protocol" },
      { text: "Protocols", link: "/protocols/raft", activeMatch: "^/protocols/" },
      { text: "Guides", link: "/guides/distributed-lock", activeMatch: "^/(guides|source/libraries/client)/" },
      { text: "API", link: "/api/", activeMatch: "^/api/" },
      { text: "Lab", link: "/lab/index.html#stories", target: "_self", noIcon: true },
    ],
    sidebar: sidebar(),
    search: { provider: "local", options: searchOptions() },
  },
};
