/**
 * The documents' tables in PostgreSQL, and the functions that implement table.ts. They order and store bytes, and know
 * nothing about documents. The comments are part of the SQL, because teams read it in their migrations.
 */

import { callChecks, FUNCTION_SETTINGS, statementsIn, type Tables } from "@quorate/postgres";

import { firstReleaseUpgrade, REFUSE_FIRST_RELEASE } from "./first-release.ts";
import { ANSWER_BYTES, BACKLOG_NAMES, INSTANCE_MS, LARGE_BYTES, TRIM_MS } from "./table.ts";

export const SCHEMA = "quorate_documents";
/** The advisory lock with which writers take turns. Its bytes spell "QDOC". */
const WRITING = 0x51444f43;
/**
 * The longest answer to a write. It must fit into a socket's buffers, so that PostgreSQL can commit even if the
 * instance has frozen.
 */
const SHORT_BYTES = 32 << 10;
/** An answer has no further documents once those in it have this many bytes. */
const PAGE_BYTES = 8 << 20;

const { define, index } = statementsIn(SCHEMA);

const TABLES = [
  `-- The last position in the log, and its time. Entries up to "trimmed" may have been deleted.
-- The next trimming goes up to "mark", which was the last position at the time "marked", so that all instances have had time to read.
-- There is one row. It is found through its index, because its old versions pile up while a long transaction such as a dump is open.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.head (
  position bigint PRIMARY KEY, time_ms bigint NOT NULL,
  trimmed bigint NOT NULL, mark bigint NOT NULL, marked timestamptz NOT NULL)`,
  `-- The recent edits and other commands. Names are in UTF-8, whatever encoding the database has.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.log (
  position bigint PRIMARY KEY, time_ms bigint NOT NULL, name bytea NOT NULL, command bytea NOT NULL)`,
  index("log_of_document", "log (name, position)"),
  `-- Each document with its versions, as it was at a position of the log.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.snapshots (
  name bytea PRIMARY KEY, position bigint NOT NULL, is_undelivered boolean NOT NULL, state bytea NOT NULL)`,
  index("snapshots_undelivered", "snapshots (name) WHERE is_undelivered"),
  `-- The snapshots whose entries are still in the log. Trimming works through this list, so it never waits for a snapshot's row.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.untrimmed (position bigint, name bytea, PRIMARY KEY (position, name))`,
  `-- The last revocation of each user and document.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.revocations (
  scope text, name bytea, epoch bigint NOT NULL, time_ms bigint NOT NULL, PRIMARY KEY (scope, name))`,
  index("revocations_by_epoch", "revocations (epoch)"),
  `-- The combinations of hooks with which an instance may start. The first instance inserts its own.
-- To add or retire a hook, insert the new combination before the deployment, and delete the old one afterwards.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.hooks (allowed text PRIMARY KEY CHECK (allowed IN ('none', 'load', 'change', 'load,change')))`,
  `-- The running instances. A crash may empty this table and the next, which keeps them out of the write-ahead log.
CREATE UNLOGGED TABLE IF NOT EXISTS ${SCHEMA}.instances (
  id text PRIMARY KEY, has_hook boolean NOT NULL, joined timestamptz NOT NULL, seen timestamptz NOT NULL)`,
  `-- Cursors and other messages between the instances.
CREATE UNLOGGED TABLE IF NOT EXISTS ${SCHEMA}.messages (position bigint PRIMARY KEY, sender text NOT NULL, data bytea NOT NULL)`,
];

const HEAD = "(SELECT * FROM head ORDER BY position DESC LIMIT 1) head";
const ENTRY = "json_build_array(l.position, l.time_ms, encode(l.name, 'base64'), encode(l.command, 'base64'))";

const FUNCTIONS = [
  define(
    `Notes that an instance is running, and deletes what all instances have had time to read.`,
    "heartbeat(instance text, instance_has_hook boolean, head_row record) RETURNS void",
    `DECLARE saved record;
    BEGIN
      INSERT INTO instances VALUES (instance, instance_has_hook, now(), now()) ON CONFLICT (id) DO UPDATE SET seen = now();
      -- Times are compared in both directions, because the clock may have been set back.
      DELETE FROM instances WHERE 1000 * abs(date_part('epoch', now() - seen)) > ${INSTANCE_MS};
      IF 1000 * abs(date_part('epoch', now() - head_row.marked)) < ${TRIM_MS} THEN RETURN; END IF;
      FOR saved IN DELETE FROM untrimmed WHERE position <= head_row.mark RETURNING * LOOP
        DELETE FROM log WHERE name = saved.name AND position <= saved.position;
      END LOOP;
      DELETE FROM messages WHERE position BETWEEN head_row.trimmed AND head_row.mark;
      UPDATE head SET trimmed = mark, mark = position, marked = now() WHERE position = head_row.position AND trimmed < position;
    END`,
  ),
  define(
    `Executes a write, and returns the position before its entries. It returns NULL instead if the instance must read first.`,
    "write(request jsonb) RETURNS bigint",
    `DECLARE w jsonb := request->'write'; h record; item jsonb; ms bigint; last bigint;
    BEGIN
      -- The lock lasts until the commit is visible, so readers never see a gap that is filled later.
      PERFORM pg_advisory_xact_lock(${WRITING});
      SELECT * INTO h FROM ${HEAD} WHERE (request->>'position')::bigint BETWEEN trimmed AND position AND NOT EXISTS (
        SELECT FROM revocations WHERE epoch > (request->>'epoch')::bigint AND w->'unrevoked' ? encode(name, 'hex'));
      IF NOT FOUND THEN RETURN NULL; END IF;
      ms := greatest(h.time_ms, floor(1000 * date_part('epoch', clock_timestamp())));
      last := h.position;
      FOR i IN 0 .. jsonb_array_length(w->'commands') - 1 LOOP
        item := w->'commands'->i;
        last := last + 1;
        INSERT INTO log VALUES (last, ms, decode(item->>0, 'hex'), decode(item->>1, 'base64'));
      END LOOP;
      FOR i IN 0 .. jsonb_array_length(w->'revocations') - 1 LOOP
        item := w->'revocations'->i;
        last := last + 1;
        -- Epochs follow the clock, so that they go on rising after a failover that has lost some.
        INSERT INTO revocations SELECT item->>0, decode(item->>1, 'hex'), greatest(max(epoch) + 1, 1000 * ms), ms FROM revocations
          ON CONFLICT (scope, name) DO UPDATE SET epoch = excluded.epoch, time_ms = excluded.time_ms;
      END LOOP;
      IF w ? 'messages' THEN
        last := last + 1;
        INSERT INTO messages VALUES (last, request->>'instance', decode(w->>'messages', 'base64'));
      END IF;
      IF w->>'presence' = 'staying' THEN
        PERFORM heartbeat(request->>'instance', (request->>'hasHook')::boolean, h);
      ELSIF w->>'presence' = 'leaving' THEN
        last := last + 1;
        DELETE FROM instances WHERE id = request->>'instance';
      END IF;
      IF last > h.position THEN
        UPDATE head SET position = last, time_ms = ms WHERE position = h.position;
        PERFORM pg_notify('${SCHEMA}', last::text);
      END IF;
      RETURN h.position;
    END`,
  ),
  define(
    `Stores snapshots. They have no place in the order of the log, so this does not take the writers' lock.`,
    "save(request jsonb) RETURNS void",
    `DECLARE taken bigint := request->>'position'; item jsonb;
    BEGIN
      FOR i IN 0 .. jsonb_array_length(request->'snapshots') - 1 LOOP
        item := request->'snapshots'->i;
        INSERT INTO snapshots AS s VALUES (decode(item->>0, 'hex'), taken, (item->>1)::boolean, decode(item->>2, 'base64'))
          ON CONFLICT (name) DO UPDATE SET position = excluded.position, is_undelivered = excluded.is_undelivered, state = excluded.state
          WHERE s.position < excluded.position;
        IF FOUND THEN INSERT INTO untrimmed VALUES (taken, decode(item->>0, 'hex')) ON CONFLICT DO NOTHING; END IF;
      END LOOP;
    END`,
  ),
  define(
    `Returns a document's snapshot, its entries since and the end of the log, or NULL if the document exceeds a given size.`,
    "read_document(wanted bytea, most_bytes bigint) RETURNS json STABLE",
    `DECLARE taken bigint; bytes bigint;
    BEGIN
      SELECT coalesce(s.position, 0), coalesce(length(s.state), 0) INTO taken, bytes
        FROM (SELECT) one LEFT JOIN snapshots s ON s.name = wanted;
      bytes := bytes + (SELECT coalesce(sum(length(command)), 0) FROM log WHERE name = wanted AND position > taken);
      IF bytes > most_bytes THEN RETURN NULL; END IF;
      RETURN json_build_array(
        (SELECT encode(state, 'base64') FROM snapshots WHERE name = wanted),
        ARRAY(SELECT ${ENTRY}
          FROM log l WHERE l.name = wanted AND l.position > taken ORDER BY l.name, l.position),
        (SELECT position FROM ${HEAD}));
    END`,
  ),
  define(
    `Returns what has happened after the position "known". If that is NULL or too far back, the instance has to start over.
    The function is STABLE so that all its statements see the same commits.`,
    "news(request jsonb, era text, known bigint, most_bytes bigint) RETURNS json STABLE",
    `DECLARE h record; wanted bytea; document json; documents json[] := '{}'; bytes bigint := 0; backlog json;
    BEGIN
      SELECT position, time_ms, known BETWEEN trimmed AND position
        AND (SELECT coalesce(sum(length(command) + length(name) + 30), 0) FROM log WHERE position > known)
          + (SELECT coalesce(sum(length(data)), 0) FROM messages WHERE position > known) <= most_bytes AS is_near
        INTO h FROM ${HEAD};
      IF NOT FOUND THEN RETURN NULL; END IF;
      IF h.is_near IS NOT TRUE THEN
        IF request ? 'write' THEN RETURN NULL; END IF;
        known := NULL;
      END IF;
      FOR i IN 0 .. jsonb_array_length(request->'fetch') - 1 LOOP
        document := read_document(decode(request->'fetch'->>i, 'hex'), ${LARGE_BYTES});
        documents := documents || document;
        bytes := bytes + coalesce(octet_length(document::text), 0);
        EXIT WHEN bytes > ${PAGE_BYTES};
      END LOOP;
      IF request ? 'backlogAfter' THEN
        wanted := decode(request->>'backlogAfter', 'hex');
        backlog := to_json(ARRAY(SELECT encode(name, 'base64') FROM (
          (SELECT DISTINCT name FROM log WHERE name > wanted ORDER BY name LIMIT ${BACKLOG_NAMES}) UNION
          (SELECT name FROM snapshots WHERE name > wanted AND is_undelivered AND (request->>'hasHook')::boolean
            ORDER BY name LIMIT ${BACKLOG_NAMES})) names ORDER BY name LIMIT ${BACKLOG_NAMES}));
      END IF;
      RETURN json_build_object(
        'era', era, 'position', h.position, 'isReset', known IS NULL, 'documents', documents, 'backlog', backlog,
        'timeMs', greatest(h.time_ms, floor(1000 * date_part('epoch', now()))),
        'entries', ARRAY(SELECT ${ENTRY}
          FROM log l WHERE position > known ORDER BY position),
        'messages', ARRAY(SELECT json_build_array(sender, encode(data, 'base64'))
          FROM messages WHERE position > known AND sender <> request->>'instance' ORDER BY position),
        'revocations', ARRAY(SELECT json_build_array(scope, encode(name, 'base64'), epoch, time_ms)
          FROM revocations WHERE epoch > CASE WHEN known IS NULL THEN 0 ELSE (request->>'epoch')::bigint END),
        'instances', ARRAY(SELECT id FROM instances ORDER BY has_hook DESC, joined, id));
    END`,
  ),
  define(
    `The one function that instances call. A request with a "name" fetches that document, and one with "snapshots" saves those.
    A request with "hooks" comes from a starting instance, and returns the allowed combinations of hooks.`,
    `exchange(client_version int, request jsonb) RETURNS json
  SET search_path = ${SCHEMA}, pg_temp ${FUNCTION_SETTINGS}
  SET enable_hashjoin = off SET enable_mergejoin = off SET lock_timeout = '2s'`,
    `DECLARE era text; known bigint := request->>'position'; written bigint; answer json; ignored text;
    BEGIN
      ${callChecks(SCHEMA)}
      ${REFUSE_FIRST_RELEASE}
      -- A failover leads to a server with another start time, and a restore puts the table into another file.
      era := floor(1e3 * date_part('epoch', pg_postmaster_start_time()))::bigint || ' ' || pg_relation_filepath(to_regclass('head'));
      IF era IS DISTINCT FROM request->>'era' THEN
        IF request ?| '{name,snapshots}' THEN RAISE 'the database has restarted or was replaced'; END IF;
        -- A restore adds each primary key after that table's rows.
        IF EXISTS (SELECT FROM unnest('{head,log,snapshots,untrimmed,revocations,hooks,instances,messages}'::text[]) AS name
            WHERE to_regclass(name || '_pkey') IS NULL) THEN
          RAISE 'the restore of the tables in ${SCHEMA} has not finished' USING ERRCODE = 'object_not_in_prerequisite_state';
        END IF;
        known := NULL;
        IF NOT EXISTS (SELECT FROM head) THEN
          PERFORM pg_advisory_xact_lock(${WRITING});
          INSERT INTO head SELECT 0, 0, 0, 0, now() WHERE NOT EXISTS (SELECT FROM head);
        END IF;
      END IF;
      IF request ? 'hooks' THEN
        PERFORM pg_advisory_xact_lock(${WRITING});
        INSERT INTO hooks SELECT request->>'hooks' WHERE NOT EXISTS (SELECT FROM hooks);
        RETURN to_json(ARRAY(SELECT allowed FROM hooks ORDER BY allowed));
      ELSIF request ? 'name' THEN
        RETURN read_document(decode(request->>'name', 'hex'), NULL);
      ELSIF request ? 'snapshots' THEN
        PERFORM save(request);
      ELSIF NOT request ? 'write' THEN
        answer := news(request, era, known, ${ANSWER_BYTES});
        IF answer IS NULL THEN RAISE 'the row in ${SCHEMA}.head was deleted: restore all tables of that schema, or TRUNCATE all'; END IF;
      ELSIF known IS NOT NULL THEN
        written := write(request);
        -- The answer is sent before the commit. A long one could wait for a frozen instance, while all others wait for the lock.
        answer := news(request, era, known, ${SHORT_BYTES});
        IF octet_length(answer::text) > ${SHORT_BYTES} THEN answer := NULL; END IF;
      END IF;
      RETURN json_build_object('writtenAfter', written, 'news', answer);
    END`,
  ),
];

export const DOCUMENT_TABLES: Tables = {
  part: "documents",
  schema: SCHEMA,
  // The version also covers commands, snapshots and the messages between instances. Instances of versions N - 1 and N
  // share the tables, and must apply the log alike. So never change a command, and add a format in two steps: version N
  // reads it, and only N + 1 writes it.
  version: 2,
  // The first release's tables are recognised by its functions, so those are replaced last.
  statements: [...TABLES, firstReleaseUpgrade(SCHEMA, WRITING), ...FUNCTIONS],
};
