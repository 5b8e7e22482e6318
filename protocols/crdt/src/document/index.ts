export { type Value } from "./wire/any.ts";
export { type Bytes } from "./wire/input.ts";
export { Subdocument } from "./core/content.ts";
export { CLEAN_UP, Doc, type DocOptions, type UpdateListener, type ViewClass } from "./core/doc.ts";
export { DocumentError, type DocumentErrorCode } from "./core/errors.ts";
export {
  type ChangeEvent,
  type Delta,
  type DeltaItem,
  type DeltaStep,
  type KeyChange,
} from "./core/events.ts";
export { Draft, type Input } from "./types/draft.ts";
export { contentOf, type Json, textOf } from "./types/export.ts";
export { writeContent } from "./types/write-json.ts";
export { type Attributes } from "./types/formatting.ts";
export { SharedArray } from "./types/list.ts";
export { SharedMap } from "./types/map.ts";
export { Nested } from "./types/nested.ts";
export { SharedText } from "./types/text.ts";
export { diffUpdate, mergeUpdates, stateVectorOf } from "./wire/updates.ts";
export { type Output } from "./types/view.ts";
export { XmlElement, XmlFragment, XmlHook, XmlText } from "./types/xml.ts";
export {
  Awareness,
  type AwarenessChange,
  type AwarenessOptions,
  type AwarenessState,
} from "./sync/awareness.ts";
export { checkCost } from "./sync/cost.ts";
export { type Cursor, cursorAt, decodeCursor, encodeCursor, resolveCursor } from "./sync/cursor.ts";
export {
  decodeSnapshot,
  docAt,
  encodeSnapshot,
  type Snapshot,
  snapshotOf,
} from "./history/snapshot.ts";
export { docBefore, joinDeltas, reverseDelta } from "./history/reverse-delta.ts";
export { revert } from "./history/revert.ts";
export { type Effect, effectOf } from "./sync/effect.ts";
export { erasureOf } from "./sync/erasure.ts";
export { covers, deletedUnits, type Ids, idsOf, idsOfUpdate } from "./sync/ids.ts";
export { includes, isIncomplete } from "./sync/includes.ts";
export { fitsInto, memoryOf } from "./sync/memory.ts";
export { UndoManager, type UndoOptions } from "./history/undo.ts";
export { load } from "./wire/load.ts";
export { save } from "./wire/save.ts";
