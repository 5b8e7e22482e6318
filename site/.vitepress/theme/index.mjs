// oxlint-disable-next-line import/no-unassigned-import -- Vite bundles the sheet.
import "./style.css";

export { default } from "vitepress/theme-without-fonts";
