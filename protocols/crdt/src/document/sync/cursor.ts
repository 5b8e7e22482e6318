/**
 * Positions that stay valid while the text around them changes, in the format of Yjs editors (relative positions).
 */

import { Reader } from "@quorate/kernel";

import { type Branch, UNOPENED } from "../core/branch.ts";
import { NONE, UNCOUNTED, DELETED } from "../core/items.ts";
import { GC, TYPE } from "../core/content.ts";
import { type Doc } from "../core/doc.ts";
import { written } from "../wire/encode.ts";
import { DocumentError, refusal } from "../core/errors.ts";
import { type Bytes, bytesOf } from "../wire/input.ts";
import { Nested } from "../types/nested.ts";
import { type Store } from "../core/store.ts";
import { checkIndex } from "../core/typing.ts";
import { type SharedType } from "../types/view.ts";
import { takeInt, takeSmall, takeText, takeUint, writeInt, writeText, writeUint } from "../wire/wire.ts";

interface Id {
  readonly client: number;
  readonly clock: number;
}

/** A position that is attached to a unit, such as a character, or to one end of a root or a nested shared type. */
export type Cursor =
  | { readonly type: "unit"; readonly id: Id; readonly side: Side }
  | { readonly type: "root"; readonly name: string; readonly side: Side }
  | { readonly type: "nested"; readonly id: Id; readonly side: Side };

/** The neighbour to which a cursor is attached. Text inserted at the cursor goes to the other side. */
export type Side = "left" | "right";

/**
 * A cursor at a position of a text or a list.
 *
 * @example
 * const doc = new Doc({ client: 1 });
 * const text = doc.root("body", SharedText);
 * const cursor = cursorAt(text, 0); // JSON, for other replicas
 */
export function cursorAt(view: SharedType, index: number, side: Side = "right"): Cursor {
  const { doc, branch } = view;
  const { store } = doc;
  const list = store.children(branch);
  checkIndex(index, list.length);
  const unit = side === "left" ? index - 1 : index;
  if (unit >= 0 && unit < list.length) {
    const item = store.seek(list, unit + 1);
    const clock = store.clock[item]! + store.offset - 1;
    return { type: "unit", id: { client: store.logs[store.client[item]!]!.id, clock }, side };
  }
  if (branch.item === NONE) return { type: "root", name: branch.name, side };
  const client = store.logs[store.client[branch.item]!]!.id;
  return { type: "nested", id: { client, clock: store.clock[branch.item]! }, side };
}

/**
 * The current position of a cursor, with its shared type. Undefined if its unit is unknown here or was
 * garbage-collected.
 *
 * @example
 * const doc = new Doc({ client: 1 });
 * const text = doc.root("body", SharedText);
 * text.insert(0, "world");
 * const cursor = cursorAt(text, 0);
 * text.insert(0, "Hello ");
 * resolveCursor(doc, cursor).index; // 6
 */
export function resolveCursor(
  doc: Doc,
  cursor: Cursor,
): { readonly target: Nested; readonly index: number } | undefined {
  const { store } = doc;
  if (cursor.type === "root") return endOf(doc, store.root(cursor.name), cursor.side);
  const found = follow(store, cursor.id);
  if (found === NONE || store.kind(found) === GC) return undefined;
  if (cursor.type === "nested") {
    if (store.kind(found) !== TYPE) return undefined;
    return endOf(doc, store.content[found] as Branch, cursor.side);
  }
  const { branch } = store.sequenceOf(found);
  const inside = store.offset + (cursor.side === "left" ? 1 : 0);
  const isGone = (store.flags[found]! & (DELETED | UNCOUNTED)) !== 0;
  return { target: new Nested(doc, branch), index: store.positionOf(found) + (isGone ? 0 : inside) };
}

function endOf(doc: Doc, branch: Branch, side: Side): { target: Nested; index: number } {
  const length = branch.kind === UNOPENED ? 0 : (branch.children?.length ?? 0);
  return { target: new Nested(doc, branch), index: side === "left" ? 0 : length };
}

/**
 * Returns the item that contains this id, or the copy that undo has replaced it with. Leaves the unit's offset within
 * the item in `store.offset`.
 */
function follow(store: Store, id: Id): number {
  const log = store.knownLog(id.client);
  if (log === undefined || log.next <= id.clock) return NONE;
  const [span] = store.replacements.current({ client: log.index, clock: id.clock, length: 1 });
  const item = store.find(span!.client, span!.clock);
  store.offset = span!.clock - store.clock[item]!;
  return item;
}

/** The encoding of a cursor, as in `Y.encodeRelativePosition`. */
export function encodeCursor(cursor: Cursor): Uint8Array {
  return written((writer) => {
    if (cursor.type === "root") {
      writer.byte(1);
      writeText(writer, cursor.name);
    } else {
      writer.byte(cursor.type === "unit" ? 0 : 2);
      writeUint(writer, cursor.id.client);
      writeUint(writer, cursor.id.clock);
    }
    writeInt(writer, cursor.side === "left" ? -1 : 0);
  });
}

/**
 * Decodes the result of {@link encodeCursor}.
 * @throws DocumentError `malformed`.
 */
export function decodeCursor(bytes: Bytes): Cursor {
  const reader = new Reader(bytesOf(bytes));
  try {
    const tag = takeUint(reader);
    if (tag > 2) throw new DocumentError("malformed", `unknown cursor tag ${tag}`);
    const place =
      tag === 1
        ? { type: "root" as const, name: takeText(reader) }
        : {
            type: tag === 0 ? ("unit" as const) : ("nested" as const),
            id: { client: takeUint(reader), clock: takeSmall(reader) },
          };
    const side = reader.left > 0 && takeInt(reader) < 0 ? "left" : "right";
    return { ...place, side };
  } catch (error) {
    throw refusal(error);
  }
}
