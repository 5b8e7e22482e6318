export { Admission } from "./admission.ts";
export { givenName, isVacancy, listedId, nameOf, tagOf } from "./disk-ids.ts";
export { fencedState, NO_ORIGIN } from "./founding.ts";
export type { DiskReport, ResumePlan } from "./resumption.ts";
export { configurationsOf, replacementIn } from "./memberships.ts";
export type * from "./vocabulary.ts";
export { admissionMessageCodec, persistentStateCodec } from "./wire.ts";
