import { slug } from "github-slugger";

import { typeHovers } from "../hovers.mjs";
import { sidebar } from "../pages.mjs";
import { searchOptions } from "../search.mjs";

const ICON = "lab/icon.svg";

/**
 * A Vite plugin that fixes the ARIA roles and labels of the theme's search for screen readers. The theme marks its
 * dialog as a button, and nests links inside options.
 */
const searchRoles = {
  name: "search-roles",
  enforce: "pre",
  transform(code, id) {
    if (!id.endsWith("VPLocalSearchBox.vue")) return undefined;
    return code
      .replace(/role="button"[^]*?aria-haspopup="listbox"/, 'role="dialog" aria-modal="true"')
      .replace(/(:id="'localsearch-item-[^]*?role="option")\s*>\s*<a/, 'role="none"><a $1')
      .replace(/:aria-label="\[.*/, "")
      .replaceAll("<kbd :aria-label", '<kbd role="img" :aria-label');
  },
};

/** A Vite plugin that gives the home page a main landmark, which the theme has only on other pages. */
const homeLandmark = {
  name: "home-landmark",
  enforce: "pre",
  transform: (code, id) => (id.endsWith("VPHome.vue") ? code.replace('class="VPHome"', '$& role="main"') : undefined),
};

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
      rules.code_inline = (...all) => render(...all).replace("<code", "<code v-pre");
      // Mark the range in a benchmark's figure, such as "12 ms (9–15)", so that the style can give it a line of its own.
      const renderText = rules.text;
      rules.text = (...all) =>
        renderText(...all).replace(/^([\d,.]+ \S+) (\([\d,.]+–[\d,.]+\))$/, '$1 <span class="range">$2</span>');
    },
  },
  vite: {
    plugins: [searchRoles, homeLandmark],
    // Raise the warning limit for the search index. It is one large file, but is only loaded at the first search.
    build: { chunkSizeWarningLimit: 1500 },
  },
  themeConfig: {
    logo: { src: `/${ICON}`, alt: "" },
    nav: [
      { text: "Which protocol?", link: "/start/which-protocol" },
      { text: "Protocols", link: "/protocols/raft", activeMatch: "^/protocols/" },
      { text: "Guides", link: "/guides/distributed-lock", activeMatch: "^/(guides|source/client)/" },
      { text: "API", link: "/api/", activeMatch: "^/api/" },
      { text: "Lab", link: "/lab/index.html#stories", target: "_self", noIcon: true },
    ],
    sidebar: sidebar(),
    search: { provider: "local", options: searchOptions() },
  },
};
