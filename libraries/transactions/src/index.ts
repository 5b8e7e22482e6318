export { Administration, applySchema } from "./administration.ts";
