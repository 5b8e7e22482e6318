/**
 * Logical clocks: they order events by causality, or show that events are concurrent.
 * @module quorate/clocks
 */

export {
  type Actor,
  ClockError,
  type ClockErrorCode,
  compareHybrid,
  compareLamport,
  DottedSet,
  dottedSetFromJSON,
  HybridClock,
  hybridFromJSON,
  type HybridOptions,
  type HybridStamp,
  intervalFromJSON,
  IntervalStamp,
  LamportClock,
  lamportFromJSON,
  type LamportStamp,
  noDisk,
  type Order,
  VectorClock,
  VersionVector,
} from "@quorate/clocks";
