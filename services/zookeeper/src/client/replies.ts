/** The bodies of replies, as clients read them. */

import type { JuteReader } from "../wire/reader.ts";
import type { Stat } from "../state/node-table.ts";

export interface NodeData {
  /** One character per byte; undefined for null. */
  readonly data: string | undefined;
  readonly stat: Stat;
}

export function readStat(body: JuteReader): Stat {
  return {
    czxid: body.long(),
    mzxid: body.long(),
    ctime: body.long(),
    mtime: body.long(),
    version: body.int(),
    cversion: body.int(),
    aversion: body.int(),
    ephemeralOwner: body.long(),
    dataLength: body.int(),
    numChildren: body.int(),
    pzxid: body.long(),
  };
}

/** Of `getData`. */
export function readNode(body: JuteReader): NodeData {
  return { data: body.binary(), stat: readStat(body) };
}

/** Of `getChildren2`: names. */
export function readChildren(body: JuteReader): readonly string[] {
  return body.vector((item) => item.text());
}

/**
 * The index and code of the operation because of which a `multi` has failed; undefined if it was executed. Each result of a
 * failed one is an error: 0 before that operation, and "runtime inconsistency" after it.
 */
export function readFailure(
  body: JuteReader,
): { readonly index: number; readonly code: number } | undefined {
  for (let index = 0; ; index++) {
    const type = body.int();
    const isDone = body.boolean();
    const code = body.int();
    if (type !== -1 || isDone) return undefined;
    body.int();
    if (code !== 0) return { index, code };
  }
}
