export { BoundedMap } from "./bounded-map.ts";
export {
  bool,
  bytes,
  demand,
  type Codec,
  checksumOf,
  decode,
  decodes,
  encode,
  type Fields,
  int,
  list,
  MalformedInput,
  oneOf,
  option,
  Reader,
  readUtf8,
  strict,
  struct,
  text,
  uint,
  uintBelow,
  union,
  utf8,
  Writer,
} from "./codec.ts";
export { crc32c } from "./crc32c.ts";
export { Embedded, type Embedding } from "./embed.ts";
export { bytesText, type Format, plainText } from "./format.ts";
export { HeldEffects } from "./held-effects.ts";
export { invariant, InvariantViolation, unreachable } from "./invariant.ts";
export { type Broken, type Invariant, InvariantChecker } from "./invariants.ts";
export { type Json, jsonCopy } from "./json-copy.ts";
export { MultiMap } from "./multi-map.ts";
export { OneAtATime } from "./one-at-a-time.ts";
export {
  checkChoice,
  checkFlag,
  checkFunction,
  checkOptionNames,
  checkText,
  checkTypes,
  checkWholeNumber,
  type OptionNames,
  refuseOptions,
  shownValue,
  withDefaults,
} from "./options.ts";
export { PendingMap } from "./pending-map.ts";
export type { Checkpoint, Context, NodeId, Position, Process, RequestId, VocabularyOf, Vocabulary } from "./process.ts";
export { Random } from "./random.ts";
export { copy, fingerprint, freeze, shortFingerprint } from "./structure.ts";
export { didYouMean, suggestion } from "./suggest.ts";
export {
  AsyncCallbackError,
  HANDLERS,
  isProcess,
  refuseAsync,
  refuseAsyncProcess,
  synchronous,
  withSynchronous,
} from "./synchronous.ts";
export { asError, isError, messageOf } from "./thrown.ts";
