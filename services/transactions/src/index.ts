export { Administration, applySchema } from "./administration.ts";
export { openParticipant, typeOf } from "./participants/open.ts";
