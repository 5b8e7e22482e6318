export { openParticipant } from "./participants/open.ts";
