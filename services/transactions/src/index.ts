export { Administration, applySchema } from "./administration.ts";
export { schemaStatements } from "./participants/schema.ts";
export { openParticipant, typeOf } from "./participants/open.ts";
