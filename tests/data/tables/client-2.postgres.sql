-- statements b54e22ad2ebab713


SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

CREATE SCHEMA quorate_client;

CREATE FUNCTION quorate_client.adopt(current_timeline text) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE former record; jump bigint := 1e6 * date_part('epoch', clock_timestamp());
BEGIN
  PERFORM pg_advisory_xact_lock(1364545362, -1);
  -- A restore adds each primary key after that table's rows. Until then, our rows would collide with those of the dump.
  IF EXISTS (SELECT FROM unnest('{server,head,gaps,keys,changes,leases}'::text[]) AS name WHERE to_regclass(name || '_pkey') IS NULL) THEN
    RAISE 'the restore of the tables in quorate_client has not finished' USING ERRCODE = 'object_not_in_prerequisite_state';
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
END $$;

CREATE FUNCTION quorate_client.break(request jsonb) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE holders json := queue(request || '{"cancel":[],"leave":[],"join":[],"waiter":0}', NULL)->'holders';
BEGIN
  UPDATE leases SET ttl = '0', expires = clock_timestamp() WHERE id = ANY (ARRAY(SELECT json_array_elements_text(holders)::uuid));
  PERFORM pg_notify('quorate_client', 'broken');
  RETURN to_json(json_array_length(holders));
END $$;

CREATE FUNCTION quorate_client.call(client_version integer, use_timeline boolean, operation text, request jsonb) RETURNS json
    LANGUAGE plpgsql
    SET search_path TO 'quorate_client', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE current_timeline text; last_failover timestamptz; ignored text;
BEGIN
  IF pg_is_in_recovery() THEN RAISE 'this server is a standby' USING ERRCODE = 'read_only_sql_transaction'; END IF;
  IF client_version > quorate_client.version() THEN
    RAISE 'the tables in quorate_client still have version %', quorate_client.version() USING ERRCODE = 'QR002';
  ELSIF client_version < quorate_client.version() - 1 THEN
    RAISE 'the tables in quorate_client have version %, but this release of Quorate is built for version %, and only neighbouring versions work together: deploy one version after the other, or stop the older instances and run quorate schema of the newer release', quorate_client.version(), client_version;
  END IF;
  -- These two settings must last until the commit, which those in the declaration of a function do not.
  IF current_setting('synchronous_commit') IN ('off', 'local') THEN ignored := set_config('synchronous_commit', 'on', true); END IF;
  IF current_setting('client_min_messages') = 'error' THEN ignored := set_config('client_min_messages', 'warning', true); END IF;
  IF use_timeline THEN current_timeline := timeline(); END IF;
  SELECT failed_over INTO last_failover FROM server WHERE started = pg_postmaster_start_time() AND xmin = written_by;
  IF NOT FOUND THEN
    PERFORM adopt(current_timeline);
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
    WHEN 'read' THEN RETURN read(request);
    WHEN 'changes' THEN RETURN changes(request);
    WHEN 'touched' THEN RETURN touched(request);
    WHEN 'commit' THEN RETURN (SELECT json_agg(commit(item)) FROM jsonb_array_elements(request) AS item);
    WHEN 'lease' THEN RETURN lease(request);
  END CASE;
END $$;

CREATE FUNCTION quorate_client.changes(request jsonb) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE
  low bytea := decode(request->>'from', 'hex'); high bytea := decode(request->>'to', 'hex');
  latest bigint := (SELECT revision FROM head); seen bigint := coalesce((request->>'after')::bigint, latest);
  first_n bigint := coalesce((request->>'n')::bigint, 0);
  item record; items json[] := '{}'; bytes int := 0; rest json;
BEGIN
  FOR item IN SELECT key, value, revision, n FROM changes
    WHERE (revision, n) >= (seen + 1, first_n) AND revision <= latest AND key >= low AND key < high ORDER BY revision, n LIMIT 2001
  LOOP
    IF cardinality(items) = 2000 OR bytes >= 1048576 THEN
      latest := item.revision - 1;
      rest := json_build_object('after', latest, 'n', item.n);
      EXIT;
    END IF;
    items := array_append(items, json_build_array(encode(item.key, 'hex'), encode(item.value, 'hex'), item.revision));
    bytes := bytes + length(item.key) + coalesce(length(item.value), 0);
  END LOOP;
  IF NOT has_revision(seen) OR (first_n > 0 AND NOT has_revision(seen + 1)) THEN RETURN '"compacted"'; END IF;
  RETURN json_build_object('revision', latest, 'rows', items, 'next', rest);
END $$;

CREATE FUNCTION quorate_client.commit(request jsonb) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE
  latest bigint; owned_by uuid := request->>'owner'; needed uuid := coalesce((request->>'holder')::uuid, owned_by);
  item jsonb; new_key bytea; new_value bytea; former record; added bigint := 0; deleted bigint := 0; counted bigint;
BEGIN
  SELECT revision INTO STRICT latest FROM head FOR UPDATE;
  IF needed IS NOT NULL AND NOT pin(needed) THEN RETURN '{"type":"lost"}'; END IF;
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
END $$;

CREATE FUNCTION quorate_client.compact(through bigint) RETURNS void
    LANGUAGE plpgsql STRICT
    AS $$
BEGIN
  DELETE FROM changes WHERE revision > (SELECT compacted FROM head) AND revision <= through;
  DELETE FROM gaps WHERE resumed <= through;
  UPDATE head SET compacted = through;
END $$;

CREATE FUNCTION quorate_client.fence(lock_name text, lock_token bigint) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'quorate_client', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
  IF pin((SELECT id FROM leases WHERE name = convert_to(lock_name, 'UTF8') AND token = lock_token)) THEN RETURN true; END IF;
  RAISE 'the lock % is lost', lock_name USING ERRCODE = 'QR001';
END $$;

CREATE FUNCTION quorate_client.has_revision(wanted bigint) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
  RETURN (SELECT wanted BETWEEN compacted AND revision FROM head) AND NOT EXISTS (SELECT FROM gaps WHERE kept < wanted AND wanted < resumed);
END $$;

CREATE FUNCTION quorate_client.latch(hex_name text) RETURNS integer
    LANGUAGE plpgsql IMMUTABLE
    AS $$
BEGIN RETURN hashtext(hex_name) & 1023; END $$;

CREATE FUNCTION quorate_client.lease(request jsonb) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE new_id uuid := gen_random_uuid(); new_ttl interval := (request->>'ttlMs')::bigint * interval '1 ms';
BEGIN
  PERFORM FROM head FOR UPDATE;
  INSERT INTO leases VALUES (new_id, new_ttl, clock_timestamp() + new_ttl);
  RETURN to_json(new_id);
END $$;

CREATE FUNCTION quorate_client.locks(request jsonb) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE low bytea := decode(request->>'from', 'hex'); high bytea := decode(request->>'to', 'hex');
BEGIN
  IF (SELECT bool_or(reap(id)) FROM leases WHERE name >= low AND name < high AND expires + delay <= now()) THEN RETURN NULL; END IF;
  RETURN (SELECT coalesce(json_agg(json_build_object('id', id, 'name', encode(name, 'hex'), 'token', token, 'value', encode(value, 'hex'),
    'permits', permits, 'isShared', is_shared, 'isBroken', ttl = '0' OR expires <= now())), '[]')
    FROM leases WHERE name >= low AND name < high AND name <> '');
END $$;

CREATE FUNCTION quorate_client.pin(wanted uuid) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE own record;
BEGIN
  SELECT name, token, permits, is_shared INTO own FROM leases WHERE id = wanted AND ttl > '0' AND expires > clock_timestamp() FOR KEY SHARE;
  RETURN FOUND AND NOT EXISTS (
    SELECT FROM leases WHERE name = own.name AND token < own.token AND NOT (is_shared AND own.is_shared) OFFSET own.permits - 1);
END $$;

CREATE FUNCTION quorate_client.publish(latest bigint, added bigint) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE oldest bigint;
BEGIN
  UPDATE head SET revision = latest RETURNING compacted INTO oldest;
  PERFORM pg_notify('quorate_client', 'keys'), compact(max(revision))
    FROM (SELECT revision, at FROM changes WHERE revision > oldest AND revision < latest ORDER BY revision LIMIT added + 50) AS early
    WHERE at NOT BETWEEN now() - interval '10 minutes' AND now() + interval '10 minutes';
END $$;

CREATE FUNCTION quorate_client.queue(request jsonb, failed_over timestamp with time zone) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE
  wanted bytea := decode(request->>'name', 'hex'); waiter bigint := request->>'waiter';
  -- Taking a list out of the request copies it, so that must not happen inside the loops.
  cancels jsonb := request->'cancel'; leaves jsonb := request->'leave'; joins jsonb := request->'join';
  item jsonb; entry record; entry_id uuid; new_ttl interval; new_token bigint; was_valid boolean; lasts interval;
  flush boolean := cancels <> '[]';
  left_ids uuid[] := '{}'; new_tokens bigint[] := '{}'; holders uuid[] := '{}'; ahead int := 0; due timestamptz;
  -- passed counts the entries before the current one, and rivals those of them for which it has to wait.
  removed int := 0; passed int := 0; passed_exclusive int := 0; rivals int; most_permits bigint;
BEGIN
  PERFORM pg_advisory_xact_lock(1364545362, latch(request->>'name'));
  FOR i IN 0 .. jsonb_array_length(cancels) - 1 LOOP
    -- This row belongs to no queue. It occupies the id for a day, so that a late request cannot add the entry.
    INSERT INTO leases VALUES ((cancels->>i)::uuid, '0', now(), '1 day', '')
      ON CONFLICT (id) DO UPDATE SET ttl = '0', name = '';
    removed := removed + 1;
  END LOOP;
  FOR i IN 0 .. jsonb_array_length(leaves) - 1 LOOP
    entry_id := leaves->>i;
    DELETE FROM leases WHERE id = (SELECT id FROM leases WHERE id = entry_id FOR UPDATE SKIP LOCKED)
      RETURNING ttl > '0', ttl + delay INTO was_valid, lasts;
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
      CONTINUE;
    END IF;
    due := least(due, entry.expires + entry.delay);
    rivals := CASE WHEN entry.is_shared THEN passed_exclusive ELSE passed END;
    IF rivals >= entry.permits THEN
      -- The first waiter behind a pinned entry has to poll, because nobody announces the end of that transaction.
      -- This hint does not name it, because any role can listen, and could then forge the notification that grants it the lock.
      IF removed > 0 AND most_permits IS NULL AND due <= clock_timestamp() THEN PERFORM pg_notify('quorate_client', 'broken'); END IF;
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
      IF rivals + removed >= entry.permits AND entry.token IS DISTINCT FROM waiter THEN
        PERFORM pg_notify('quorate_client', entry.id::text);
        flush := true;
      END IF;
    END IF;
    passed := passed + 1;
    IF NOT entry.is_shared THEN passed_exclusive := passed_exclusive + 1; END IF;
  END LOOP;
  RETURN json_build_object('left', left_ids, 'tokens', new_tokens, 'holders', holders, 'ahead', ahead, 'flush', flush,
    'dueMs', 1000 * date_part('epoch', due - clock_timestamp()));
END $$;

CREATE FUNCTION quorate_client.read(request jsonb) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE
  low bytea := decode(request->>'from', 'hex'); high bytea := decode(request->>'to', 'hex');
  wanted bigint := coalesce((request->>'revision')::bigint, (SELECT revision FROM head));
  item record; items json[] := '{}'; bytes int := 0; rest json;
BEGIN
  FOR item IN
    (SELECT key, value, revision FROM keys WHERE key >= low AND key < high AND revision <= wanted ORDER BY key LIMIT 2001)
    UNION ALL SELECT key, old_value, old_revision FROM changes WHERE revision > wanted AND old_revision <= wanted AND key >= low AND key < high
    ORDER BY key
  LOOP
    IF cardinality(items) = 2000 OR bytes >= 1048576 THEN
      rest := json_build_object('from', encode(item.key, 'hex'), 'revision', wanted);
      EXIT;
    END IF;
    items := array_append(items, json_build_array(encode(item.key, 'hex'), encode(item.value, 'hex'), item.revision));
    bytes := bytes + length(item.key) + length(item.value);
  END LOOP;
  IF NOT has_revision(wanted) THEN RETURN '"compacted"'; END IF;
  RETURN json_build_object('revision', wanted, 'rows', items, 'next', rest);
END $$;

CREATE FUNCTION quorate_client.reap(wanted uuid) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
  DELETE FROM leases WHERE id = (SELECT id FROM leases WHERE id = wanted AND expires + delay <= clock_timestamp() FOR UPDATE SKIP LOCKED);
  RETURN FOUND;
END $$;

CREATE FUNCTION quorate_client.revoke(revoked uuid) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE latest bigint; ended uuid[]; counted bigint;
BEGIN
  SELECT revision INTO STRICT latest FROM head FOR UPDATE;
  DELETE FROM leases WHERE id = revoked;
  WITH gone AS (DELETE FROM leases WHERE name IS NULL AND expires <= now() RETURNING id) SELECT array_agg(id) || revoked INTO ended FROM gone;
  WITH gone AS (DELETE FROM keys WHERE lease = ANY (ended) AND lease IS NOT NULL RETURNING *)
    INSERT INTO changes SELECT latest + 1, row_number() OVER (ORDER BY key), key, NULL, value, revision FROM gone;
  GET DIAGNOSTICS counted = ROW_COUNT;
  IF counted > 0 THEN PERFORM publish(latest + 1, counted); END IF;
  RETURN 'null';
END $$;

CREATE FUNCTION quorate_client.sync(request jsonb, failed_over timestamp with time zone) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE queues jsonb := request->'queues'; answer json; answers text[] := '{}'; lost uuid[]; key_news json; flush boolean := false; ignored text;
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
END $$;

CREATE FUNCTION quorate_client.timeline() RETURNS text
    LANGUAGE plpgsql
    AS $$
BEGIN
  RETURN left(pg_walfile_name(pg_current_wal_lsn()), 8);
EXCEPTION WHEN OTHERS THEN
  RAISE 'the server does not show its timeline, which tells a restart from a failover (%): to treat every restart as a failover, pass the option useTimeline: false, or add use_timeline=false to the address', SQLERRM;
END $$;

CREATE FUNCTION quorate_client.touched(request jsonb) RETURNS json
    LANGUAGE plpgsql
    AS $$
DECLARE
  seen bigint := request->>'after'; latest bigint := (SELECT revision FROM head);
  names text[] := ARRAY(SELECT encode(key, 'hex') FROM changes WHERE revision > seen AND revision <= latest LIMIT 500);
BEGIN
  IF cardinality(names) = 500 OR NOT has_revision(seen) OR EXISTS (SELECT FROM gaps WHERE resumed > seen) THEN names := NULL; END IF;
  RETURN json_build_object('revision', latest, 'keys', names);
END $$;

CREATE FUNCTION quorate_client.version() RETURNS integer
    LANGUAGE sql
    AS $$SELECT 2$$;

SET default_tablespace = '';

SET default_table_access_method = heap;

CREATE TABLE quorate_client.changes (
    revision bigint NOT NULL,
    n bigint NOT NULL,
    key bytea NOT NULL,
    value bytea,
    old_value bytea,
    old_revision bigint,
    at timestamp with time zone DEFAULT now() NOT NULL
);

CREATE TABLE quorate_client.gaps (
    kept bigint NOT NULL,
    resumed bigint NOT NULL
);

CREATE TABLE quorate_client.head (
    one integer DEFAULT 1 NOT NULL,
    revision bigint NOT NULL,
    compacted bigint NOT NULL
);

CREATE TABLE quorate_client.keys (
    key bytea NOT NULL,
    value bytea NOT NULL,
    revision bigint NOT NULL,
    lease uuid
);

CREATE TABLE quorate_client.leases (
    id uuid NOT NULL,
    ttl interval NOT NULL,
    expires timestamp with time zone NOT NULL,
    delay interval,
    name bytea,
    token bigint,
    permits bigint,
    is_shared boolean,
    value bytea
)
WITH (vacuum_truncate='false');

CREATE TABLE quorate_client.server (
    one integer DEFAULT 1 NOT NULL,
    started timestamp with time zone NOT NULL,
    timeline text,
    written_by xid NOT NULL,
    failed_over timestamp with time zone
);

CREATE SEQUENCE quorate_client.tokens
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;

INSERT INTO quorate_client.changes VALUES (1799098210437064, 1, '\x666c6167732f6772c3b6c39f65', '\x6f6e', NULL, NULL, '2027-01-04 21:30:10.438144+00');
INSERT INTO quorate_client.changes VALUES (1799098210437065, 1, '\x6279746573', '\x00ff275c', NULL, NULL, '2027-01-04 21:30:10.439993+00');
INSERT INTO quorate_client.changes VALUES (1799098210437066, 1, '\x64656c65746564', '\x', NULL, NULL, '2027-01-04 21:30:10.439993+00');
INSERT INTO quorate_client.changes VALUES (1799098210437067, 1, '\x64656c65746564', NULL, '\x', 1799098210437066, '2027-01-04 21:30:10.441328+00');
INSERT INTO quorate_client.changes VALUES (1799098210437068, 1, '\x6c6173742d746f6b656e', '\x31373939303938323130343337303634', NULL, NULL, '2027-01-04 21:30:10.444571+00');
INSERT INTO quorate_client.changes VALUES (1799098210437069, 1, '\x71756f726174652e6a6f62732f6b696c6c6564', '\x7b2276657273696f6e223a312c226e616d65223a226b696c6c6564222c227363686564756c65223a36303030302c2273696e6365223a313739393039383231303434387d', NULL, NULL, '2027-01-04 21:30:10.449607+00');
INSERT INTO quorate_client.changes VALUES (1799098210437070, 1, '\x6b696c6c65642e7363686564756c652f6c6173742d72756e', '\x7b22647565223a313739393039383230303030302c226d6973736564223a302c227374617465223a22636c61696d6564222c226964223a2233336231363764322d333864322d343363382d616266622d393939313937306532373134222c22737461727465644174223a313739393039383231303435312c22696e7374616e6365223a227765622d31227d', NULL, NULL, '2027-01-04 21:30:10.452235+00');
INSERT INTO quorate_client.changes VALUES (1799098210437071, 1, '\x71756f726174652e6a6f62732f796561726c79', '\x7b2276657273696f6e223a312c226e616d65223a22796561726c79222c227363686564756c65223a7b2263726f6e223a2230203420312031202a222c2274696d655a6f6e65223a224575726f70652f4265726c696e227d2c2273696e6365223a313739393039383231303435337d', NULL, NULL, '2027-01-04 21:30:10.455995+00');
INSERT INTO quorate_client.changes VALUES (1799098210437072, 1, '\x796561726c792e7363686564756c652f6c6173742d72756e', '\x7b22647565223a313739393039383231303435332c226d6973736564223a302c227374617465223a22656e646564222c2263726f6e223a2230203420312031202a204575726f70652f4265726c696e227d', NULL, NULL, '2027-01-04 21:30:10.458141+00');
INSERT INTO quorate_client.changes VALUES (1799098210437073, 1, '\x71756f726174652e6a6f62732f66696e6973686564', '\x7b2276657273696f6e223a312c226e616d65223a2266696e6973686564222c227363686564756c65223a36303030302c2273696e6365223a313739393039383231303435337d', NULL, NULL, '2027-01-04 21:30:10.473105+00');
INSERT INTO quorate_client.changes VALUES (1799098210437074, 1, '\x66696e69736865642e7363686564756c652f6c6173742d72756e', '\x7b22647565223a313739393039383230303030302c226d6973736564223a302c227374617465223a22636c61696d6564222c226964223a2236396664373062612d316631342d343236622d393132302d396432653965343065386632222c22737461727465644174223a313739393039383231303437372c22696e7374616e6365223a227765622d32227d', NULL, NULL, '2027-01-04 21:30:10.477662+00');
INSERT INTO quorate_client.changes VALUES (1799098210437075, 1, '\x66696e69736865642e7363686564756c652f6c6173742d72756e', '\x7b22647565223a313739393039383230303030302c226d6973736564223a302c227374617465223a22656e646564222c22656e646564223a7b22647565223a313739393039383230303030302c22737461727465644174223a313739393039383231303437372c22696e7374616e6365223a227765622d32222c226f7574636f6d65223a22737563636565646564222c226475726174696f6e4d73223a307d2c22737563636565646564447565223a313739393039383230303030302c226964223a2236396664373062612d316631342d343236622d393132302d396432653965343065386632222c22737461727465644174223a313739393039383231303437372c22696e7374616e6365223a227765622d32227d', '\x7b22647565223a313739393039383230303030302c226d6973736564223a302c227374617465223a22636c61696d6564222c226964223a2236396664373062612d316631342d343236622d393132302d396432653965343065386632222c22737461727465644174223a313739393039383231303437372c22696e7374616e6365223a227765622d32227d', 1799098210437074, '2027-01-04 21:30:10.479116+00');

INSERT INTO quorate_client.gaps VALUES (0, 1799098210437063);

INSERT INTO quorate_client.head VALUES (1, 1799098210437075, 0);

INSERT INTO quorate_client.keys VALUES ('\x666c6167732f6772c3b6c39f65', '\x6f6e', 1799098210437064, NULL);
INSERT INTO quorate_client.keys VALUES ('\x6279746573', '\x00ff275c', 1799098210437065, NULL);
INSERT INTO quorate_client.keys VALUES ('\x6c6173742d746f6b656e', '\x31373939303938323130343337303634', 1799098210437068, NULL);
INSERT INTO quorate_client.keys VALUES ('\x71756f726174652e6a6f62732f6b696c6c6564', '\x7b2276657273696f6e223a312c226e616d65223a226b696c6c6564222c227363686564756c65223a36303030302c2273696e6365223a313739393039383231303434387d', 1799098210437069, NULL);
INSERT INTO quorate_client.keys VALUES ('\x6b696c6c65642e7363686564756c652f6c6173742d72756e', '\x7b22647565223a313739393039383230303030302c226d6973736564223a302c227374617465223a22636c61696d6564222c226964223a2233336231363764322d333864322d343363382d616266622d393939313937306532373134222c22737461727465644174223a313739393039383231303435312c22696e7374616e6365223a227765622d31227d', 1799098210437070, NULL);
INSERT INTO quorate_client.keys VALUES ('\x71756f726174652e6a6f62732f796561726c79', '\x7b2276657273696f6e223a312c226e616d65223a22796561726c79222c227363686564756c65223a7b2263726f6e223a2230203420312031202a222c2274696d655a6f6e65223a224575726f70652f4265726c696e227d2c2273696e6365223a313739393039383231303435337d', 1799098210437071, NULL);
INSERT INTO quorate_client.keys VALUES ('\x796561726c792e7363686564756c652f6c6173742d72756e', '\x7b22647565223a313739393039383231303435332c226d6973736564223a302c227374617465223a22656e646564222c2263726f6e223a2230203420312031202a204575726f70652f4265726c696e227d', 1799098210437072, NULL);
INSERT INTO quorate_client.keys VALUES ('\x71756f726174652e6a6f62732f66696e6973686564', '\x7b2276657273696f6e223a312c226e616d65223a2266696e6973686564222c227363686564756c65223a36303030302c2273696e6365223a313739393039383231303435337d', 1799098210437073, NULL);
INSERT INTO quorate_client.keys VALUES ('\x66696e69736865642e7363686564756c652f6c6173742d72756e', '\x7b22647565223a313739393039383230303030302c226d6973736564223a302c227374617465223a22656e646564222c22656e646564223a7b22647565223a313739393039383230303030302c22737461727465644174223a313739393039383231303437372c22696e7374616e6365223a227765622d32222c226f7574636f6d65223a22737563636565646564222c226475726174696f6e4d73223a307d2c22737563636565646564447565223a313739393039383230303030302c226964223a2236396664373062612d316631342d343236622d393132302d396432653965343065386632222c22737461727465644174223a313739393039383231303437372c22696e7374616e6365223a227765622d32227d', 1799098210437075, NULL);

INSERT INTO quorate_client.leases VALUES ('6ac6dbd6-7ae7-43f5-bd89-014f664e7022', '00:00:02', '2027-01-04 21:30:12.44625+00', '00:00:00', '\x68656c64', 1799098210437065, 1, false, '\x7765622d31');
INSERT INTO quorate_client.leases VALUES ('2f1a9eac-18b9-4ac2-be77-9bcb2cdd2b73', '00:00:02', '2027-01-04 21:30:12.447442+00', '00:00:00', '\x706f6f6c', 1799098210437066, 3, false, '\x766d20706964203136313835');
INSERT INTO quorate_client.leases VALUES ('7ec2ed17-f42f-4d44-95f0-ae9b9470cba9', '00:00:02', '2027-01-04 21:30:12.450874+00', '00:00:00', '\x6b696c6c6564', 1799098210437067, 1, false, '\x7765622d31');

INSERT INTO quorate_client.server VALUES (1, '2027-01-04 21:30:08.12707+00', '00000001', '756', NULL);

SELECT pg_catalog.setval('quorate_client.tokens', 1799098210437069, true);

ALTER TABLE ONLY quorate_client.changes
    ADD CONSTRAINT changes_pkey PRIMARY KEY (revision, n);

ALTER TABLE ONLY quorate_client.gaps
    ADD CONSTRAINT gaps_pkey PRIMARY KEY (resumed);

ALTER TABLE ONLY quorate_client.head
    ADD CONSTRAINT head_pkey PRIMARY KEY (one);

ALTER TABLE ONLY quorate_client.keys
    ADD CONSTRAINT keys_pkey PRIMARY KEY (key);

ALTER TABLE ONLY quorate_client.leases
    ADD CONSTRAINT leases_pkey PRIMARY KEY (id);

ALTER TABLE ONLY quorate_client.server
    ADD CONSTRAINT server_pkey PRIMARY KEY (one);

CREATE INDEX keys_by_lease ON quorate_client.keys USING btree (lease) WHERE (lease IS NOT NULL);

CREATE INDEX leases_by_expiry ON quorate_client.leases USING btree (expires) WHERE (name IS NULL);

CREATE INDEX queues ON quorate_client.leases USING btree (name, token) WHERE (name IS NOT NULL);

CREATE INDEX semaphores ON quorate_client.leases USING btree (name, permits) WHERE (permits > 1);

