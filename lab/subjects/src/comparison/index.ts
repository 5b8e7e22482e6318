export { comparison, type Section } from "./sections.ts";
