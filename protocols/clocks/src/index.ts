export { type Actor, actorCodec, compareActors, counterCodec, type Dot, dotCodec, type Order } from "./actor.ts";
export { type DottedEntry, DottedSet, dottedSetCodec } from "./dotted-set.ts";
export { ClockError, type ClockErrorCode } from "./errors.ts";
export {
  ceilingCodec,
  type CeilingRecord,
  compareHybrid,
  COUNTS,
  type Disk,
  HYBRID_DEFAULTS,
  HybridClock,
  hybridCodec,
  type HybridOptions,
  type HybridStamp,
  noDisk,
} from "./hybrid.ts";
export { type Events, type Identity, IntervalStamp } from "./interval-tree.ts";
export { intervalCodec, intervalFromJSON } from "./interval-tree-codec.ts";
export { dottedSetFromJSON, hybridFromJSON, lamportFromJSON } from "./json.ts";
export { compareLamport, LamportClock, lamportCodec, type LamportStamp } from "./lamport.ts";
export { VectorClock } from "./vector-clock.ts";
export { VersionVector, versionVectorCodec } from "./version-vector.ts";
