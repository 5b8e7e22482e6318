/** Bodies of replies to write requests. */

import type { JuteWriter } from "../wire/writer.ts";
import { Code } from "../state/errors.ts";
import type { Stat } from "../state/node-table.ts";
import type { Outcome } from "../state/operations.ts";
import { Op } from "../state/requests.ts";
import { writeSessionId } from "../state/session-id.ts";

const ERROR = -1;

export function writeStat(out: JuteWriter, stat: Stat): void {
  out.long(stat.czxid);
  out.long(stat.mzxid);
  out.long(stat.ctime);
  out.long(stat.mtime);
  out.int(stat.version);
  out.int(stat.cversion);
  out.int(stat.aversion);
  writeSessionId(out, stat.ephemeralOwner);
  out.int(stat.dataLength);
  out.int(stat.numChildren);
  out.long(stat.pzxid);
}

/** The body that follows the header of a successful reply. */
export function writeOutcome(out: JuteWriter, outcome: Outcome): void {
  switch (outcome.op) {
    case Op.create:
      return out.text(outcome.path!);
    case Op.create2:
    case Op.createContainer:
    case Op.createTtl:
      out.text(outcome.path!);
      return writeStat(out, outcome.stat!);
    case Op.setData:
    case Op.setAcl:
      return writeStat(out, outcome.stat!);
    case Op.multi:
      return writeParts(out, outcome);
    default:
  }
}

/**
 * Writes the result of each part of a `multi`. Even a failed `multi` has a successful reply header, and reports its
 * errors in these parts.
 */
export function writeParts(out: JuteWriter, { code, parts = [] }: Outcome): void {
  for (const part of parts) {
    if (code !== Code.ok) writeError(out, part.code);
    else {
      // Report the creation of a container or TTL node as `create2`, whose result has the same form. Java's client
      // drops its connection if it gets the real type.
      const isCreate2 = part.op === Op.createContainer || part.op === Op.createTtl;
      writePartHeader(out, isCreate2 ? Op.create2 : part.op!, Code.ok);
      writeOutcome(out, part);
    }
  }
  endParts(out);
}

export function writePartHeader(out: JuteWriter, type: number, code: number): void {
  out.int(type);
  out.boolean(false);
  out.int(code);
}

export function writeError(out: JuteWriter, code: Code): void {
  writePartHeader(out, ERROR, code);
  out.int(code);
}

export function endParts(out: JuteWriter): void {
  out.int(-1);
  out.boolean(true);
  out.int(-1);
}
