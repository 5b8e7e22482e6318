/**
 * The client's tables in PostgreSQL, and the functions that implement the operations of store.ts. The comments are part
 * of the SQL, because teams read it in their migrations. docs/internals/tours/postgres-client.md explains the design.
 */

import { callChecks, FUNCTION_SETTINGS, statementsIn, type Tables } from "@quorate/postgres";

import { BROKEN_HINT, KEYS_HINT } from "./store.ts";

export const SCHEMA = "quorate_client";
/** The functions still take every request of versions 1 and 2, so both can be upgraded in a rolling deployment. */
const EARLIER_VERSIONS = 2;
/** The first half of our advisory locks' keys. Its bytes spell "QUOR". */
const ADVISORY = 0x51554f52;
/** A page ends after this many rows, or with the row that reaches this many bytes. */
const PAGE = { rows: 2000, bytes: 2 ** 20 };
/**
 * The settings of the two SQL functions that are called directly. The helper functions inherit these settings from
 * their caller.
 */
const SETTINGS = `SET search_path = ${SCHEMA}, pg_temp ${FUNCTION_SETTINGS}`;

const { define, index } = statementsIn(SCHEMA);

const TABLES = [
  `-- The server on which the tables were last used. There is one row, which the first client inserts.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.server (
  one int PRIMARY KEY DEFAULT 1, started timestamptz NOT NULL, timeline text, written_by xid NOT NULL, failed_over timestamptz)`,
  `-- The current revision, and the oldest one that can be read. Writers lock this one row, so that revisions commit in order.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.head (one int PRIMARY KEY DEFAULT 1, revision bigint NOT NULL, compacted bigint NOT NULL)`,
  `-- The revisions between kept and resumed were skipped. A client that knows one of them has seen a write that was lost.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.gaps (kept bigint NOT NULL, resumed bigint PRIMARY KEY)`,
  `CREATE TABLE IF NOT EXISTS ${SCHEMA}.keys (key bytea PRIMARY KEY, value bytea NOT NULL, revision bigint NOT NULL, lease uuid)`,
  `-- The recent changes of keys. Watches read the new values, and a read at an earlier revision reads the old ones.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.changes (
  revision bigint, n bigint, key bytea NOT NULL, value bytea, old_value bytea, old_revision bigint,
  at timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (revision, n))`,
  `-- A lease without a name owns keys. One with a name is an entry in that lock's queue, where it stays for its delay after it has expired.
-- A ttl of zero marks a lease that was ended on purpose.
CREATE TABLE IF NOT EXISTS ${SCHEMA}.leases (
  id uuid PRIMARY KEY, ttl interval NOT NULL, expires timestamptz NOT NULL, delay interval,
  name bytea, token bigint, permits bigint, is_shared boolean, value bytea)
  WITH (vacuum_truncate = false)`,
  `CREATE SEQUENCE IF NOT EXISTS ${SCHEMA}.tokens`,
  index("keys_by_lease", "keys (lease) WHERE lease IS NOT NULL"),
  index("queues", "leases (name, token) WHERE name IS NOT NULL"),
  index("semaphores", "leases (name, permits) WHERE permits > 1"),
  index("leases_by_expiry", "leases (expires) WHERE name IS NULL"),
];

const KEYS = [
  define(
    "Whether a revision can still be read. Ask after the read, because a writer may remove history at any time.",
    "has_revision(wanted bigint) RETURNS boolean",
    `BEGIN
      RETURN (SELECT wanted BETWEEN compacted AND revision FROM head) AND NOT EXISTS (SELECT FROM gaps WHERE kept < wanted AND wanted < resumed);
    END`,
  ),
  define(
    "Reads one page of keys. A key that has changed since the revision is taken from the history.",
    "read(request jsonb) RETURNS json",
    `DECLARE
      low bytea := decode(request->>'from', 'hex'); high bytea := decode(request->>'to', 'hex');
      wanted bigint := coalesce((request->>'revision')::bigint, (SELECT revision FROM head));
      item record; items json[] := '{}'; bytes int := 0; rest json;
    BEGIN
      FOR item IN
        (SELECT key, value, revision FROM keys WHERE key >= low AND key < high AND revision <= wanted ORDER BY key LIMIT ${PAGE.rows + 1})
        UNION ALL SELECT key, old_value, old_revision FROM changes WHERE revision > wanted AND old_revision <= wanted AND key >= low AND key < high
        ORDER BY key
      LOOP
        IF cardinality(items) = ${PAGE.rows} OR bytes >= ${PAGE.bytes} THEN
          rest := json_build_object('from', encode(item.key, 'hex'), 'revision', wanted);
          EXIT;
        END IF;
        items := array_append(items, json_build_array(encode(item.key, 'hex'), encode(item.value, 'hex'), item.revision));
        bytes := bytes + length(item.key) + length(item.value);
      END LOOP;
      IF NOT has_revision(wanted) THEN RETURN '"compacted"'; END IF;
      RETURN json_build_object('revision', wanted, 'rows', items, 'next', rest);
    END`,
  ),
  define(
    "Reads one page of changes. A page may end within a revision, and the next one then begins at its change number n.",
    "changes(request jsonb) RETURNS json",
    `DECLARE
      low bytea := decode(request->>'from', 'hex'); high bytea := decode(request->>'to', 'hex');
      latest bigint := (SELECT revision FROM head); seen bigint := coalesce((request->>'after')::bigint, latest);
      first_n bigint := coalesce((request->>'n')::bigint, 0);
      item record; items json[] := '{}'; bytes int := 0; rest json;
    BEGIN
      FOR item IN SELECT key, value, revision, n FROM changes
        WHERE (revision, n) >= (seen + 1, first_n) AND revision <= latest AND key >= low AND key < high ORDER BY revision, n LIMIT ${PAGE.rows + 1}
      LOOP
        IF cardinality(items) = ${PAGE.rows} OR bytes >= ${PAGE.bytes} THEN
          latest := item.revision - 1;
          rest := json_build_object('after', latest, 'n', item.n);
          EXIT;
        END IF;
        items := array_append(items, json_build_array(encode(item.key, 'hex'), encode(item.value, 'hex'), item.revision));
        bytes := bytes + length(item.key) + coalesce(length(item.value), 0);
      END LOOP;
      IF NOT has_revision(seen) OR (first_n > 0 AND NOT has_revision(seen + 1)) THEN RETURN '"compacted"'; END IF;
      RETURN json_build_object('revision', latest, 'rows', items, 'next', rest);
    END`,
  ),
  define(
    "Answers several reads of keys or changes, until the answers have filled a page.",
    "reads(request jsonb) RETURNS json",
    `DECLARE item jsonb; answer text; answers text[] := '{}'; digits int := 0;
    BEGIN
      FOR item IN SELECT jsonb_array_elements(request) LOOP
        answer := CASE item->>'type' WHEN 'keys' THEN read(item) ELSE changes(item) END;
        answers := array_append(answers, answer);
        digits := digits + length(answer);
        EXIT WHEN digits >= ${2 * PAGE.bytes};
      END LOOP;
      RETURN '[' || array_to_string(answers, ',') || ']';
    END`,
  ),
  define(
    `Lists the keys that have changed. Without a list, each watch reads for itself. There is none after a gap, because each watch has to
    check its own revision, and none from 500 changes on, so that a large write is not sent to every client.`,
    "touched(request jsonb) RETURNS json",
    `DECLARE
      seen bigint := request->>'after'; latest bigint := (SELECT revision FROM head);
      names text[] := ARRAY(SELECT encode(key, 'hex') FROM changes WHERE revision > seen AND revision <= latest LIMIT 500);
    BEGIN
      IF cardinality(names) = 500 OR NOT has_revision(seen) OR EXISTS (SELECT FROM gaps WHERE resumed > seen) THEN names := NULL; END IF;
      RETURN json_build_object('revision', latest, 'keys', names);
    END`,
  ),
  define(
    "Removes the history up to a revision. The caller has locked the head.",
    "compact(through bigint) RETURNS void STRICT",
    `BEGIN
      DELETE FROM changes WHERE revision > (SELECT compacted FROM head) AND revision <= through;
      DELETE FROM gaps WHERE resumed <= through;
      UPDATE head SET compacted = through;
    END`,
  ),
  define(
    `Completes a revision with this number of changes. The caller has locked the head.
    Each writer removes more of the old history than it has added, so the table stays bounded without a background job.`,
    "publish(latest bigint, added bigint) RETURNS void",
    `DECLARE oldest bigint;
    BEGIN
      UPDATE head SET revision = latest RETURNING compacted INTO oldest;
      PERFORM pg_notify('${SCHEMA}', '${KEYS_HINT}'), compact(max(revision))
        FROM (SELECT revision, at FROM changes WHERE revision > oldest AND revision < latest ORDER BY revision LIMIT added + 50) AS early
        WHERE at NOT BETWEEN now() - interval '10 minutes' AND now() + interval '10 minutes';
    END`,
  ),
  define(
    "Applies changes as one revision, if their conditions hold. Up to version 2, a request names only one holder.",
    "commit(request jsonb) RETURNS json",
    `DECLARE
      latest bigint; owned_by uuid := request->>'owner'; needed uuid := coalesce((request->>'holder')::uuid, owned_by);
      item jsonb; new_key bytea; new_value bytea; former record; added bigint := 0; deleted bigint := 0; counted bigint;
    BEGIN
      SELECT revision INTO STRICT latest FROM head FOR UPDATE;
      IF needed IS NOT NULL AND NOT pin(needed) THEN RETURN '{"type":"lost"}'; END IF;
      FOR i IN 0 .. coalesce(jsonb_array_length(request->'holders'), 0) - 1 LOOP
        IF NOT pin((request->'holders'->>i)::uuid) THEN RETURN '{"type":"lost"}'; END IF;
      END LOOP;
      IF EXISTS (SELECT FROM jsonb_array_elements(request->'conditions') AS c
        WHERE (c->>'revision')::bigint <> coalesce((SELECT revision FROM keys WHERE key = decode(c->>'key', 'hex')), 0))
      THEN RETURN '{"type":"conflict"}'; END IF;
      FOR item IN SELECT jsonb_array_elements(request->'changes') LOOP
        new_key := decode(item->>'key', 'hex');
        new_value := decode(item->>'value', 'hex');
        IF new_key IS NOT NULL THEN
          added := added + 1;
          SELECT value, revision INTO former FROM keys WHERE key = new_key;
          INSERT INTO changes VALUES (latest + 1, added, new_key, new_value, former.value, former.revision);
          INSERT INTO keys VALUES (new_key, new_value, latest + 1, owned_by)
            ON CONFLICT (key) DO UPDATE SET value = new_value, revision = latest + 1, lease = owned_by;
        ELSE
          WITH gone AS (DELETE FROM keys WHERE key >= decode(item->>'from', 'hex') AND key < decode(item->>'to', 'hex') RETURNING *)
            INSERT INTO changes SELECT latest + 1, added + row_number() OVER (ORDER BY key), key, NULL, value, revision FROM gone;
          GET DIAGNOSTICS counted = ROW_COUNT;
          added := added + counted;
          deleted := deleted + counted;
        END IF;
      END LOOP;
      IF added > 0 THEN
        latest := latest + 1;
        PERFORM publish(latest, added);
      END IF;
      RETURN json_build_object('type', 'committed', 'revision', latest, 'deleted', deleted);
    END`,
  ),
  define(
    `Creates a lease for keys. A repeated request creates a second one, which has no keys and expires.
    It locks the head so that, while a commit waits for a missing standby, retries time out instead of each occupying a session.`,
    "lease(request jsonb) RETURNS json",
    `DECLARE new_id uuid := gen_random_uuid(); new_ttl interval := (request->>'ttlMs')::bigint * interval '1 ms';
    BEGIN
      PERFORM FROM head FOR UPDATE;
      INSERT INTO leases VALUES (new_id, new_ttl, clock_timestamp() + new_ttl);
      RETURN to_json(new_id);
    END`,
  ),
  define(
    "Ends a lease for keys, and all such leases that have expired, and deletes their keys.",
    "revoke(revoked uuid) RETURNS json",
    `DECLARE latest bigint; ended uuid[]; counted bigint;
    BEGIN
      SELECT revision INTO STRICT latest FROM head FOR UPDATE;
      DELETE FROM leases WHERE id = revoked;
      WITH gone AS (DELETE FROM leases WHERE name IS NULL AND expires <= now() RETURNING id) SELECT array_agg(id) || revoked INTO ended FROM gone;
      WITH gone AS (DELETE FROM keys WHERE lease = ANY (ended) AND lease IS NOT NULL RETURNING *)
        INSERT INTO changes SELECT latest + 1, row_number() OVER (ORDER BY key), key, NULL, value, revision FROM gone;
      GET DIAGNOSTICS counted = ROW_COUNT;
      IF counted > 0 THEN PERFORM publish(latest + 1, counted); END IF;
      RETURN 'null';
    END`,
  ),
];

const LOCKS = [
  define(
    `Whether a lease is valid and, if it is in a queue, holds the lock. If so, nobody can delete it until this transaction ends.
    This kind of row lock does not keep the lease from being renewed or broken.`,
    "pin(wanted uuid) RETURNS boolean",
    `DECLARE own record;
    BEGIN
      SELECT name, token, permits, is_shared INTO own FROM leases WHERE id = wanted AND ttl > '0' AND expires > clock_timestamp() FOR KEY SHARE;
      RETURN FOUND AND NOT EXISTS (
        SELECT FROM leases WHERE name = own.name AND token < own.token AND NOT (is_shared AND own.is_shared) OFFSET own.permits - 1)
        AND (own.permits = 1 OR NOT EXISTS (SELECT FROM leases WHERE name = own.name AND token < own.token AND permits = 1));
    END`,
  ),
  define(
    "For the application's transactions. It fails if the lock is lost, and otherwise keeps the next holder out until the transaction ends.",
    `fence(lock_name text, lock_token bigint) RETURNS boolean\n  ${SETTINGS}`,
    `BEGIN
      IF pin((SELECT id FROM leases WHERE name = convert_to(lock_name, 'UTF8') AND token = lock_token)) THEN RETURN true; END IF;
      RAISE 'the lock % is lost', lock_name USING ERRCODE = 'QR001';
    END`,
  ),
  define(
    "The advisory lock under which a queue changes. There are few of them, because the server's lock table is small.",
    "latch(hex_name text) RETURNS int IMMUTABLE",
    `BEGIN RETURN hashtext(hex_name) & 1023; END`,
  ),
  define(
    `Removes and adds entries of one queue, and finds its holders. The advisory lock makes tokens commit in their order, so that no entry
    ever appears before a holder. An entry that a transaction has pinned is never waited for. It stays in the queue until a later call.
    The answer's "flush" says whether the commit must be durable, which sync() explains.`,
    "queue(request jsonb, failed_over timestamptz) RETURNS json",
    `DECLARE
      wanted bytea := decode(request->>'name', 'hex'); waiter bigint := request->>'waiter';
      -- Taking a list out of the request copies it, so that must not happen inside the loops.
      cancels jsonb := request->'cancel'; leaves jsonb := request->'leave'; joins jsonb := request->'join';
      item jsonb; entry record; entry_id uuid; new_ttl interval; new_token bigint; was_valid boolean; lasts interval;
      flush boolean := cancels <> '[]';
      left_ids uuid[] := '{}'; new_tokens bigint[] := '{}'; holders uuid[] := '{}'; ahead int := 0; due timestamptz;
      -- passed counts the entries before the current one, and rivals those of them for which it has to wait.
      removed int := 0; passed int := 0; passed_exclusive int := 0; rivals int; most_permits bigint;
      -- An entry with one permit is a lock's, and keeps all later entries of a semaphore waiting.
      passed_lock boolean := false; removed_lock boolean := cancels <> '[]'; left_permits bigint;
    BEGIN
      PERFORM pg_advisory_xact_lock(${ADVISORY}, latch(request->>'name'));
      FOR i IN 0 .. jsonb_array_length(cancels) - 1 LOOP
        -- This row belongs to no queue. It occupies the id for a day, so that a late request cannot add the entry.
        INSERT INTO leases VALUES ((cancels->>i)::uuid, '0', now(), '1 day', '')
          ON CONFLICT (id) DO UPDATE SET ttl = '0', name = '';
        removed := removed + 1;
      END LOOP;
      FOR i IN 0 .. jsonb_array_length(leaves) - 1 LOOP
        entry_id := leaves->>i;
        DELETE FROM leases WHERE id = (SELECT id FROM leases WHERE id = entry_id FOR UPDATE SKIP LOCKED)
          RETURNING ttl > '0', ttl + delay, permits INTO was_valid, lasts, left_permits;
        removed_lock := removed_lock OR coalesce(left_permits, 1) = 1;
        -- If a crash undoes a release, the entry stays until it expires. That must not take long.
        flush := flush OR NOT FOUND OR lasts > '1 minute';
        IF NOT FOUND THEN
          -- The entry is pinned or gone. Let it expire now, so that it is deleted once it is no longer pinned.
          UPDATE leases SET ttl = '0', expires = now(), delay = '0' FROM leases AS former
            WHERE leases.id = entry_id AND former.id = entry_id RETURNING former.ttl > '0' INTO was_valid;
        END IF;
        IF was_valid THEN left_ids := left_ids || entry_id; END IF;
        removed := removed + 1;
      END LOOP;
      FOR i IN 0 .. jsonb_array_length(joins) - 1 LOOP
        item := joins->i;
        new_token := NULL;
        new_ttl := (item->>'ttlMs')::bigint * interval '1 ms';
        <<joining>> BEGIN
          IF (item->>'ifFree')::boolean THEN
            FOR entry IN SELECT id FROM leases WHERE name = wanted AND NOT (is_shared AND (item->>'isShared')::boolean) ORDER BY token LOOP
              EXIT joining WHEN NOT reap(entry.id);
            END LOOP;
          END IF;
          INSERT INTO leases VALUES ((item->>'id')::uuid, new_ttl, clock_timestamp() + new_ttl, (item->>'delayMs')::int * interval '1 ms', wanted,
            nextval('tokens'), (item->>'permits')::bigint, (item->>'isShared')::boolean, decode(item->>'value', 'hex'))
            RETURNING token INTO new_token;
        END;
        new_tokens := new_tokens || new_token;
        waiter := least(waiter, new_token);
      END LOOP;

      -- Walk the queue from its front, until no later entry can hold the lock, not even the one with the most permits.
      FOR entry IN SELECT id, token, permits, is_shared, ttl, expires, delay FROM leases WHERE name = wanted ORDER BY token LOOP
        IF entry.expires + entry.delay <= clock_timestamp() AND reap(entry.id) THEN
          removed := removed + 1;
          removed_lock := removed_lock OR entry.permits = 1;
          CONTINUE;
        END IF;
        due := least(due, entry.expires + entry.delay);
        rivals := CASE WHEN entry.is_shared THEN passed_exclusive ELSE passed END;
        IF rivals >= entry.permits OR (passed_lock AND entry.permits > 1) THEN
          -- The first waiter behind a pinned entry has to poll, because nobody announces the end of that transaction.
          -- This hint does not name it, because any role can listen, and could then forge the notification that grants it the lock.
          IF removed > 0 AND most_permits IS NULL AND due <= clock_timestamp() THEN PERFORM pg_notify('${SCHEMA}', '${BROKEN_HINT}'); END IF;
          IF most_permits IS NULL THEN
            SELECT coalesce(max(permits), 1) INTO most_permits FROM leases WHERE name = wanted AND permits > 1;
          END IF;
          -- A caller that polls does so less often the more waiters are ahead of it. Counting stops at 50, to keep a long queue cheap.
          IF entry.token < waiter AND ahead < 50 THEN ahead := ahead + 1;
          ELSE EXIT WHEN passed_exclusive + (NOT entry.is_shared)::int >= most_permits;
          END IF;
        ELSIF failed_over + entry.ttl + entry.delay > clock_timestamp() THEN
          -- The former primary may have granted this lock to a holder of which this server has never heard.
          due := least(due, failed_over + entry.ttl + entry.delay);
        ELSIF entry.ttl > '0' AND entry.expires > clock_timestamp() THEN
          IF entry.token >= waiter THEN
            -- PostgreSQL flushes only for a transaction that has written something. Locking a row counts, and blocks no renewal.
            IF holders = '{}' AND array_position(new_tokens, entry.token) IS NULL THEN PERFORM FROM leases WHERE id = entry.id FOR KEY SHARE; END IF;
            holders := holders || entry.id;
            flush := true;
          END IF;
          -- Notify the entries that hold the lock only because of this call. That is their grant, and it is sent only after the commit.
          -- The caller learns of its own from the answer.
          IF (rivals + removed >= entry.permits OR (removed_lock AND entry.permits > 1)) AND entry.token IS DISTINCT FROM waiter THEN
            PERFORM pg_notify('${SCHEMA}', entry.id::text);
            flush := true;
          END IF;
        END IF;
        passed := passed + 1;
        passed_lock := passed_lock OR entry.permits = 1;
        IF NOT entry.is_shared THEN passed_exclusive := passed_exclusive + 1; END IF;
      END LOOP;
      RETURN json_build_object('left', left_ids, 'tokens', new_tokens, 'holders', holders, 'ahead', ahead, 'flush', flush,
        'dueMs', 1000 * date_part('epoch', due - clock_timestamp()));
    END`,
  ),
  define(
    "Deletes an entry whose time is over, unless it is pinned. Returns whether it has deleted it.",
    "reap(wanted uuid) RETURNS boolean",
    `BEGIN
      DELETE FROM leases WHERE id = (SELECT id FROM leases WHERE id = wanted AND expires + delay <= clock_timestamp() FOR UPDATE SKIP LOCKED);
      RETURN FOUND;
    END`,
  ),
  define(
    `Serves all locks and leases of one client. It takes the advisory locks in a fixed order, so that two clients cannot deadlock.
    The commit waits for the disk and the standby only if a client will rely on it, above all after a grant or a renewal. The log is
    written in order, so a grant makes all earlier joins and releases durable. A crash can lose only those that no grant has followed.`,
    "sync(request jsonb, failed_over timestamptz) RETURNS json",
    `DECLARE queues jsonb := request->'queues'; answer json; answers text[] := '{}'; lost uuid[]; key_news json; flush boolean := false; ignored text;
    BEGIN
      IF jsonb_array_length(queues) > 1 THEN
        SELECT jsonb_agg(item ORDER BY latch(item->>'name')) INTO queues FROM jsonb_array_elements(queues) AS item;
      END IF;
      FOR i IN 0 .. jsonb_array_length(queues) - 1 LOOP
        answer := queue(queues->i, failed_over);
        flush := flush OR (answer->>'flush')::boolean;
        answers := array_append(answers, (queues->i->'name')::text || ':' || answer);
      END LOOP;
      IF request->'renew' <> '[]' THEN
        WITH asked AS (SELECT jsonb_array_elements_text(request->'renew')::uuid AS id), done AS (
          UPDATE leases SET expires = clock_timestamp() + ttl
          WHERE id = ANY (ARRAY(TABLE asked)) AND ttl > '0' AND expires > clock_timestamp() RETURNING id)
        SELECT array_agg(id) INTO lost FROM (TABLE asked EXCEPT TABLE done) AS missing;
      ELSIF NOT flush THEN
        ignored := set_config('synchronous_commit', 'off', true);
      END IF;
      IF (request->>'sweeps')::boolean THEN
        PERFORM reap(id) FROM leases WHERE name IS NOT NULL AND expires + delay < now() - interval '1 minute' LIMIT 10000;
      END IF;
      IF (request->>'isWatching')::boolean THEN
        SELECT json_build_object('revision', (SELECT revision FROM head), 'dueMs', 1000 * date_part('epoch', min(expires) - clock_timestamp()))
          INTO key_news FROM leases WHERE name IS NULL;
      END IF;
      RETURN json_build_object('queues', ('{' || array_to_string(answers, ',') || '}')::json, 'lost', coalesce(lost, '{}'), 'keys', key_news);
    END`,
  ),
  define(
    `Lists the entries of the locks in a range. It first deletes those whose time is over, and then returns NULL to be called again.`,
    "locks(request jsonb) RETURNS json",
    `DECLARE low bytea := decode(request->>'from', 'hex'); high bytea := decode(request->>'to', 'hex');
    BEGIN
      IF (SELECT bool_or(reap(id)) FROM leases WHERE name >= low AND name < high AND expires + delay <= now()) THEN RETURN NULL; END IF;
      RETURN (SELECT coalesce(json_agg(json_build_object('id', id, 'name', encode(name, 'hex'), 'token', token, 'value', encode(value, 'hex'),
        'permits', permits, 'isShared', is_shared, 'isBroken', ttl = '0' OR expires <= now())), '[]')
        FROM leases WHERE name >= low AND name < high AND name <> '');
    END`,
  ),
  define(
    "Lets the entries of a lock's holders expire, and tells all clients.",
    "break(request jsonb) RETURNS json",
    `DECLARE holders json := queue(request || '{"cancel":[],"leave":[],"join":[],"waiter":0}', NULL)->'holders';
    BEGIN
      UPDATE leases SET ttl = '0', expires = clock_timestamp() WHERE id = ANY (ARRAY(SELECT json_array_elements_text(holders)::uuid));
      PERFORM pg_notify('${SCHEMA}', '${BROKEN_HINT}');
      RETURN to_json(json_array_length(holders));
    END`,
  ),
];

const ENTRY_POINTS = [
  define(
    "The timeline, which changes when a standby is promoted. pg_control_checkpoint() would report that only after a checkpoint.",
    "timeline() RETURNS text",
    `BEGIN
      RETURN left(pg_walfile_name(pg_current_wal_lsn()), 8);
    EXCEPTION WHEN OTHERS THEN
      -- Some managed services, such as Aurora, hide it. An unknown timeline differs from all others, so a restart counts as a failover.
      RETURN NULL;
    END`,
  ),
  define(
    `Adopts the tables at first use, and after a restart, a failover or a restore. A row that was copied from a dump has a new xmin.
    The last writes may be missing, so tokens and revisions jump to the clock in microseconds, which is ahead of all that were issued.`,
    "adopt(current_timeline text) RETURNS void",
    `DECLARE former record; jump bigint := 1e6 * date_part('epoch', clock_timestamp());
    BEGIN
      PERFORM pg_advisory_xact_lock(${ADVISORY}, -1);
      -- A restore adds each primary key after that table's rows. Until then, our rows would collide with those of the dump.
      IF EXISTS (SELECT FROM unnest('{server,head,gaps,keys,changes,leases}'::text[]) AS name WHERE to_regclass(name || '_pkey') IS NULL) THEN
        RAISE 'the restore of the tables in ${SCHEMA} has not finished' USING ERRCODE = 'object_not_in_prerequisite_state';
      END IF;
      SELECT *, xmin = written_by AS is_original INTO former FROM server;
      IF former.started = pg_postmaster_start_time() AND former.is_original THEN RETURN; END IF;
      IF FOUND AND (former.is_original AND former.timeline = current_timeline) IS NOT TRUE THEN former.failed_over := clock_timestamp(); END IF;
      DELETE FROM server;
      INSERT INTO server VALUES (1, pg_postmaster_start_time(), current_timeline, pg_current_xact_id()::xid, former.failed_over);
      PERFORM setval('tokens', greatest(jump, nextval('tokens')));
      INSERT INTO head VALUES (1, 0, 0) ON CONFLICT DO NOTHING;
      INSERT INTO gaps SELECT revision, jump FROM head WHERE revision < jump;
      UPDATE head SET revision = greatest(revision, jump);
      PERFORM compact((SELECT resumed FROM gaps ORDER BY resumed DESC OFFSET 100 LIMIT 1));
      -- Nobody could renew during the outage, and this server may have another clock. But a lock that has expired stays lost, because
      -- fence may have said so. Leased keys stay, so that instances have time to register again before they vanish from discovery.
      UPDATE leases SET expires = clock_timestamp() + ttl WHERE ttl > '0' AND (name IS NULL OR expires > clock_timestamp());
    END`,
  ),
  define(
    `The one function that the client calls. If other work has to be done first, it does only that, and returns NULL to be called again.
    So no locks are held while a large answer travels to a client that may be frozen.`,
    `call(client_version int, use_timeline boolean, operation text, request jsonb) RETURNS json
  ${SETTINGS} SET lock_timeout = '2s'`,
    `DECLARE last_failover timestamptz; ignored text;
    BEGIN
      ${callChecks(SCHEMA, EARLIER_VERSIONS)}
      SELECT failed_over INTO last_failover FROM server WHERE started = pg_postmaster_start_time() AND xmin = written_by;
      IF NOT FOUND THEN
        PERFORM adopt(CASE WHEN use_timeline THEN timeline() END);
        RETURN NULL;
      END IF;
      IF last_failover > clock_timestamp() THEN
        -- The clock was set back. Begin the wait after the failover again, or new locks would wait until the clock has caught up.
        UPDATE server SET failed_over = clock_timestamp(), written_by = pg_current_xact_id()::xid;
        RETURN NULL;
      END IF;
      CASE operation
        WHEN 'sync' THEN RETURN sync(request, last_failover);
        WHEN 'locks' THEN RETURN locks(request);
        WHEN 'break' THEN RETURN break(request);
        WHEN 'revoke' THEN RETURN revoke((request->>'id')::uuid);
        ELSE NULL;
      END CASE;
      IF EXISTS (SELECT FROM leases WHERE name IS NULL AND expires <= now()) THEN
        PERFORM revoke(NULL);
        RETURN NULL;
      END IF;
      CASE operation
        WHEN 'reads' THEN RETURN reads(request);
        WHEN 'read' THEN RETURN read(request);
        WHEN 'changes' THEN RETURN changes(request);
        WHEN 'touched' THEN RETURN touched(request);
        WHEN 'commit' THEN RETURN (SELECT json_agg(commit(item)) FROM jsonb_array_elements(request) AS item);
        WHEN 'lease' THEN RETURN lease(request);
      END CASE;
    END`,
  ),
];

export const CLIENT_TABLES: Tables = {
  part: "client",
  schema: SCHEMA,
  version: 3,
  earlierVersions: EARLIER_VERSIONS,
  statements: [...TABLES, ...KEYS, ...LOCKS, ...ENTRY_POINTS],
};
