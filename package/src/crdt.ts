/**
 * Data types that converge without coordination: values with a schema, and documents in the format of Yjs.
 * @module quorate/crdt
 */

export {
  applyChanges,
  boundedCounter,
  type ValueChange,
  type ChangeListener,
  type Connection,
  counter,
  CrdtError,
  type CrdtErrorCode,
  disableWinsFlag,
  flag,
  growCounter,
  growSet,
  type HandleOf,
  type Json,
  jsonDocument,
  type Limits,
  list,
  lww,
  map,
  mapOf,
  mv,
  type Path,
  removeWinsSet,
  Replica,
  ROOT,
  set,
  tree,
  twoPhaseSet,
  type Type,
  upDownCounter,
  type ValueOf,
} from "@quorate/crdt";
export {
  type ChangeEvent,
  type Cursor,
  cursorAt,
  type Delta,
  Doc,
  docAt,
  type DocOptions,
  DocumentError,
  type DocumentErrorCode,
  load,
  mergeUpdates,
  resolveCursor,
  revert,
  save,
  SharedArray,
  SharedMap,
  SharedText,
  type Snapshot,
  snapshotOf,
  UndoManager,
  type UndoOptions,
  XmlElement,
  XmlFragment,
  XmlText,
} from "@quorate/crdt/document";
export { QuorateError } from "@quorate/calls";

export { openStoredReplica, type StoredReplicaOptions } from "@quorate/stored-crdt/open";
export type { StoredReplica } from "@quorate/stored-crdt/stored-replica";
