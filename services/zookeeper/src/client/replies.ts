/** Decodes the bodies of replies on the client side. */

import type { Acl } from "../state/acl.ts";
import { readSessionId } from "../state/session-id.ts";
import type { JuteReader } from "../wire/reader.ts";
import type { Stat } from "../state/node-table.ts";

export interface NodeData {
  /** The node's data with one character per byte, or undefined if the data is null. */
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
    ephemeralOwner: readSessionId(body),
    dataLength: body.int(),
    numChildren: body.int(),
    pzxid: body.long(),
  };
}

/** Decodes the reply to `getData`. */
export function readNode(body: JuteReader): NodeData {
  return { data: body.binary(), stat: readStat(body) };
}

/** Decodes the reply to `getAcl`. */
export function readAclAndStat(body: JuteReader): { readonly acl: Acl; readonly stat: Stat } {
  const acl = body.vector((item) => ({ permissions: item.int(), scheme: item.text(), id: item.text() }));
  return { acl, stat: readStat(body) };
}

/** Decodes the children's names from the reply to `getChildren2`. */
export function readChildren(body: JuteReader): readonly string[] {
  return body.vector((item) => item.text());
}

/**
 * Returns the index and error code of the operation that made a `multi` fail, or undefined if the `multi` succeeded. In
 * a failed `multi`, the operations before the culprit have error code 0, and those after it have "runtime
 * inconsistency".
 */
export function readFailure(body: JuteReader): { readonly index: number; readonly code: number } | undefined {
  for (let index = 0; ; index++) {
    const type = body.int();
    const isDone = body.boolean();
    const code = body.int();
    if (type !== -1 || isDone) return undefined;
    body.int();
    if (code !== 0) return { index, code };
  }
}
