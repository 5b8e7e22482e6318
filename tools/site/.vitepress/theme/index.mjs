// oxlint-disable-next-line import/no-unassigned-import -- Vite bundles the sheet.
import "./style.css";
// oxlint-disable-next-line import/no-unassigned-import -- The module adds its listeners to the document.
import "./hovers.mjs";

export { default } from "vitepress/theme-without-fonts";
