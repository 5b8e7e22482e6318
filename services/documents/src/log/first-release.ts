/**
 * Upgrades the log of the first release, in which a deletion meant something else: it failed for a document without
 * content, and later edits created the document again. Applied with today's meaning, such an entry would make us refuse
 * edits that were acknowledged. So each becomes the command `erase`, which has the old meaning.
 *
 * The tables of the first two releases both have version 1. Those of the first are recognised by their function, which
 * lacks the code for outdated tables. The second release could run on them without replacing it, which shows in the
 * format of the newest snapshot.
 */

import { OUTDATED } from "@quorate/postgres";

import { tagOf } from "../state/commands.ts";
import { FORMAT } from "../state/document-format.ts";
import { INSTANCE_MS } from "./table.ts";

/**
 * Returns the statement that upgrades the first release's log, and leaves any other as it is.
 * @param writingLock - The advisory lock with which writers take turns.
 */
export function firstReleaseUpgrade(schema: string, writingLock: number): string {
  const [awaited, deletion, erasure] = [tagOf("awaited"), tagOf("delete"), tagOf("erase")];
  return `-- A deletion in the log of Quorate's first release allowed later edits. Give it a tag of its own, so that it keeps that meaning.
DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_proc WHERE oid = to_regprocedure('${schema}.exchange(int, jsonb)') AND prosrc NOT LIKE '%${OUTDATED}%')
    OR (SELECT get_byte(state, 0) FROM ${schema}.snapshots ORDER BY position DESC LIMIT 1) = ${FORMAT} THEN RETURN; END IF;
  PERFORM pg_advisory_xact_lock(${writingLock});
  -- This error code makes a starting instance retry, because a killed one stays listed for a moment.
  IF EXISTS (SELECT FROM ${schema}.instances WHERE 1000 * abs(date_part('epoch', clock_timestamp() - seen)) <= ${INSTANCE_MS}) THEN
    RAISE 'instances of an earlier release are using the tables in ${schema}, and cannot work beside this one: stop them all, then try again'
      USING ERRCODE = 'object_not_in_prerequisite_state';
  END IF;
  UPDATE ${schema}.log SET command = set_byte(command, 0, ${erasure}) WHERE get_byte(command, 0) = ${deletion};
  UPDATE ${schema}.log SET command = set_byte(command, 1, ${erasure})
    WHERE CASE get_byte(command, 0) WHEN ${awaited} THEN get_byte(command, 1) = ${deletion} END;
  CREATE TABLE IF NOT EXISTS ${schema}.converted ();
END $$`;
}

/**
 * A step of the function `exchange`. An instance of the first release would skip the converted deletions, and it sends
 * the same requests as one of the second. So neither may use a converted log.
 */
export const REFUSE_FIRST_RELEASE: string = `IF client_version < 2 AND to_regclass('converted') IS NOT NULL THEN
        RAISE 'a later release of Quorate has converted these documents, and this one would lose edits: use that release';
      END IF;`;
