export { Admission } from "./admission.ts";
export { givenName, isVacancy, listedId, nameOf, tagOf } from "./disk-ids.ts";
export { NO_ORIGIN } from "./founding.ts";
export type { Attendee, Roll } from "./resumption.ts";
export { configurationsOf, replacementIn } from "./rosters.ts";
export type * from "./vocabulary.ts";
export { admissionMessageCodec, pageCodec } from "./wire.ts";
