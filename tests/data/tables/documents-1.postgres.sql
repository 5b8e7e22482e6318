-- statements f64b4c5c057d2166


SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

CREATE SCHEMA quorate_documents;

CREATE FUNCTION quorate_documents.exchange(client_version integer, request jsonb) RETURNS json
    LANGUAGE plpgsql
    SET search_path TO 'quorate_documents', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    SET jit TO 'off'
    SET enable_hashjoin TO 'off'
    SET enable_mergejoin TO 'off'
    SET lock_timeout TO '2s'
    AS $$
DECLARE era text; known bigint := request->>'position'; written bigint; answer json; ignored text;
BEGIN
  IF pg_is_in_recovery() THEN RAISE 'this server is a standby' USING ERRCODE = 'read_only_sql_transaction'; END IF;
  IF client_version > quorate_documents.version() THEN
    RAISE 'the tables in quorate_documents still have version %', quorate_documents.version() USING ERRCODE = 'QR002';
  ELSIF client_version < quorate_documents.version() - 1 THEN
    RAISE 'the tables in quorate_documents have version %, but this release of Quorate is built for version %, and only neighbouring versions work together: deploy one version after the other, or stop the older instances and run quorate schema of the newer release', quorate_documents.version(), client_version;
  END IF;
  -- These two settings must last until the commit, which those in the declaration of a function do not.
  IF current_setting('synchronous_commit') IN ('off', 'local') THEN ignored := set_config('synchronous_commit', 'on', true); END IF;
  IF current_setting('client_min_messages') = 'error' THEN ignored := set_config('client_min_messages', 'warning', true); END IF;
  -- A failover leads to a server with another start time, and a restore puts the table into another file.
  era := floor(1e3 * date_part('epoch', pg_postmaster_start_time()))::bigint || ' ' || pg_relation_filepath(to_regclass('head'));
  IF era IS DISTINCT FROM request->>'era' THEN
    IF request ?| '{name,snapshots}' THEN RAISE 'the database has restarted or was replaced'; END IF;
    -- A restore adds each primary key after that table's rows.
    IF EXISTS (SELECT FROM unnest('{head,log,snapshots,untrimmed,revocations,hooks,instances,messages}'::text[]) AS name
        WHERE to_regclass(name || '_pkey') IS NULL) THEN
      RAISE 'the restore of the tables in quorate_documents has not finished' USING ERRCODE = 'object_not_in_prerequisite_state';
    END IF;
    known := NULL;
    IF NOT EXISTS (SELECT FROM head) THEN
      PERFORM pg_advisory_xact_lock(1363431235);
      INSERT INTO head SELECT 0, 0, 0, 0, now() WHERE NOT EXISTS (SELECT FROM head);
    END IF;
  END IF;
  IF request ? 'hooks' THEN
    PERFORM pg_advisory_xact_lock(1363431235);
    INSERT INTO hooks SELECT request->>'hooks' WHERE NOT EXISTS (SELECT FROM hooks);
    RETURN to_json(ARRAY(SELECT allowed FROM hooks ORDER BY allowed));
  ELSIF request ? 'name' THEN
    RETURN read_document(decode(request->>'name', 'hex'), NULL);
  ELSIF request ? 'snapshots' THEN
    PERFORM save(request);
  ELSIF NOT request ? 'write' THEN
    answer := news(request, era, known, 134217728);
    IF answer IS NULL THEN RAISE 'the row in quorate_documents.head was deleted: restore all tables of that schema, or TRUNCATE all'; END IF;
  ELSIF known IS NOT NULL THEN
    written := write(request);
    -- The answer is sent before the commit. A long one could wait for a frozen instance, while all others wait for the lock.
    answer := news(request, era, known, 32768);
    IF octet_length(answer::text) > 32768 THEN answer := NULL; END IF;
  END IF;
  RETURN json_build_object('writtenAfter', written, 'news', answer);
END $$;

CREATE FUNCTION quorate_documents.heartbeat(instance text, instance_has_hook boolean, head_row record) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE saved record;
BEGIN
  INSERT INTO instances VALUES (instance, instance_has_hook, now(), now()) ON CONFLICT (id) DO UPDATE SET seen = now();
  -- Times are compared in both directions, because the clock may have been set back.
  DELETE FROM instances WHERE 1000 * abs(date_part('epoch', now() - seen)) > 6000;
  IF 1000 * abs(date_part('epoch', now() - head_row.marked)) < 15000 THEN RETURN; END IF;
  FOR saved IN DELETE FROM untrimmed WHERE position <= head_row.mark RETURNING * LOOP
    DELETE FROM log WHERE name = saved.name AND position <= saved.position;
  END LOOP;
  DELETE FROM messages WHERE position BETWEEN head_row.trimmed AND head_row.mark;
  UPDATE head SET trimmed = mark, mark = position, marked = now() WHERE position = head_row.position AND trimmed < position;
END $$;

CREATE FUNCTION quorate_documents.news(request jsonb, era text, known bigint, most_bytes bigint) RETURNS json
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE h record; wanted bytea; document json; documents json[] := '{}'; bytes bigint := 0; backlog json;
BEGIN
  SELECT position, time_ms, known BETWEEN trimmed AND position
    AND (SELECT coalesce(sum(length(command) + length(name) + 30), 0) FROM log WHERE position > known)
      + (SELECT coalesce(sum(length(data)), 0) FROM messages WHERE position > known) <= most_bytes AS is_near
    INTO h FROM (SELECT * FROM head ORDER BY position DESC LIMIT 1) head;
  IF NOT FOUND THEN RETURN NULL; END IF;
  IF h.is_near IS NOT TRUE THEN
    IF request ? 'write' THEN RETURN NULL; END IF;
    known := NULL;
  END IF;
  FOR i IN 0 .. jsonb_array_length(request->'fetch') - 1 LOOP
    document := read_document(decode(request->'fetch'->>i, 'hex'), 2097152);
    documents := documents || document;
    bytes := bytes + coalesce(octet_length(document::text), 0);
    EXIT WHEN bytes > 8388608;
  END LOOP;
  IF request ? 'backlogAfter' THEN
    wanted := decode(request->>'backlogAfter', 'hex');
    backlog := to_json(ARRAY(SELECT encode(name, 'base64') FROM (
      (SELECT DISTINCT name FROM log WHERE name > wanted ORDER BY name LIMIT 64) UNION
      (SELECT name FROM snapshots WHERE name > wanted AND is_undelivered AND (request->>'hasHook')::boolean
        ORDER BY name LIMIT 64)) names ORDER BY name LIMIT 64));
  END IF;
  RETURN json_build_object(
    'era', era, 'position', h.position, 'isReset', known IS NULL, 'documents', documents, 'backlog', backlog,
    'timeMs', greatest(h.time_ms, floor(1000 * date_part('epoch', now()))),
    'entries', ARRAY(SELECT json_build_array(l.position, l.time_ms, encode(l.name, 'base64'), encode(l.command, 'base64'))
      FROM log l WHERE position > known ORDER BY position),
    'messages', ARRAY(SELECT json_build_array(sender, encode(data, 'base64'))
      FROM messages WHERE position > known AND sender <> request->>'instance' ORDER BY position),
    'revocations', ARRAY(SELECT json_build_array(scope, encode(name, 'base64'), epoch, time_ms)
      FROM revocations WHERE epoch > CASE WHEN known IS NULL THEN 0 ELSE (request->>'epoch')::bigint END),
    'instances', ARRAY(SELECT id FROM instances ORDER BY has_hook DESC, joined, id));
END $$;

CREATE FUNCTION quorate_documents.read_document(wanted bytea, most_bytes bigint) RETURNS json
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE taken bigint; bytes bigint;
BEGIN
  SELECT coalesce(s.position, 0), coalesce(length(s.state), 0) INTO taken, bytes
    FROM (SELECT) one LEFT JOIN snapshots s ON s.name = wanted;
  bytes := bytes + (SELECT coalesce(sum(length(command)), 0) FROM log WHERE name = wanted AND position > taken);
  IF bytes > most_bytes THEN RETURN NULL; END IF;
  RETURN json_build_array(
    (SELECT encode(state, 'base64') FROM snapshots WHERE name = wanted),
    ARRAY(SELECT json_build_array(l.position, l.time_ms, encode(l.name, 'base64'), encode(l.command, 'base64'))
      FROM log l WHERE l.name = wanted AND l.position > taken ORDER BY l.name, l.position),
    (SELECT position FROM (SELECT * FROM head ORDER BY position DESC LIMIT 1) head));
END $$;

CREATE FUNCTION quorate_documents.save(request jsonb) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE taken bigint := request->>'position'; item jsonb;
BEGIN
  FOR i IN 0 .. jsonb_array_length(request->'snapshots') - 1 LOOP
    item := request->'snapshots'->i;
    INSERT INTO snapshots AS s VALUES (decode(item->>0, 'hex'), taken, (item->>1)::boolean, decode(item->>2, 'base64'))
      ON CONFLICT (name) DO UPDATE SET position = excluded.position, is_undelivered = excluded.is_undelivered, state = excluded.state
      WHERE s.position < excluded.position;
    IF FOUND THEN INSERT INTO untrimmed VALUES (taken, decode(item->>0, 'hex')) ON CONFLICT DO NOTHING; END IF;
  END LOOP;
END $$;

CREATE FUNCTION quorate_documents.version() RETURNS integer
    LANGUAGE sql
    AS $$SELECT 1$$;

CREATE FUNCTION quorate_documents.write(request jsonb) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
DECLARE w jsonb := request->'write'; h record; item jsonb; ms bigint; last bigint;
BEGIN
  -- The lock lasts until the commit is visible, so readers never see a gap that is filled later.
  PERFORM pg_advisory_xact_lock(1363431235);
  SELECT * INTO h FROM (SELECT * FROM head ORDER BY position DESC LIMIT 1) head WHERE (request->>'position')::bigint BETWEEN trimmed AND position AND NOT EXISTS (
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
    PERFORM pg_notify('quorate_documents', last::text);
  END IF;
  RETURN h.position;
END $$;

SET default_tablespace = '';

SET default_table_access_method = heap;

CREATE TABLE quorate_documents.head (
    "position" bigint NOT NULL,
    time_ms bigint NOT NULL,
    trimmed bigint NOT NULL,
    mark bigint NOT NULL,
    marked timestamp with time zone NOT NULL
);

CREATE TABLE quorate_documents.hooks (
    allowed text NOT NULL,
    CONSTRAINT hooks_allowed_check CHECK ((allowed = ANY (ARRAY['none'::text, 'load'::text, 'change'::text, 'load,change'::text])))
);

CREATE UNLOGGED TABLE quorate_documents.instances (
    id text NOT NULL,
    has_hook boolean NOT NULL,
    joined timestamp with time zone NOT NULL,
    seen timestamp with time zone NOT NULL
);

CREATE TABLE quorate_documents.log (
    "position" bigint NOT NULL,
    time_ms bigint NOT NULL,
    name bytea NOT NULL,
    command bytea NOT NULL
);

CREATE UNLOGGED TABLE quorate_documents.messages (
    "position" bigint NOT NULL,
    sender text NOT NULL,
    data bytea NOT NULL
);

CREATE TABLE quorate_documents.revocations (
    scope text NOT NULL,
    name bytea NOT NULL,
    epoch bigint NOT NULL,
    time_ms bigint NOT NULL
);

CREATE TABLE quorate_documents.snapshots (
    name bytea NOT NULL,
    "position" bigint NOT NULL,
    is_undelivered boolean NOT NULL,
    state bytea NOT NULL
);

CREATE TABLE quorate_documents.untrimmed (
    "position" bigint NOT NULL,
    name bytea NOT NULL
);

INSERT INTO quorate_documents.head VALUES (31, 1799088941569, 15, 15, '2000-01-01 00:00:00+00');

INSERT INTO quorate_documents.hooks VALUES ('load,change');

INSERT INTO quorate_documents.log VALUES (16, 1799088941569, '\x6c6f672f70616765', '\x1101086c6f672f706167650000380103d29096c3080007010764656661756c7403097061726167726170680700d29096c30800060400d29096c308010874656d706c6174650000010000');
INSERT INTO quorate_documents.log VALUES (17, 1799088941569, '\x6c6f672f70616765', '\x15086c6f672f7061676502012e0102fdbd97ed0e0044d29096c3080202612084d29096c308090b666972737420647261667401d29096c3080102080103616e6effffffffffffff0f0000');
INSERT INTO quorate_documents.log VALUES (18, 1799088941569, '\x6c6f672f70616765', '\x03086c6f672f70616765056472616674');
INSERT INTO quorate_documents.log VALUES (19, 1799088941569, '\x6c6f672f70616765', '\x1312086c6f672f706167650145010389f3e2ca050047d29096c308000309706172616772617068070089f3e2ca050006040089f3e2ca050108756e77616e74656402fdbd97ed0e01000dd29096c30801000a00');
INSERT INTO quorate_documents.log VALUES (20, 1799088941569, '\x6c6f672f70616765', '\x0901086c6f672f70616765e8a7a0cab0889903');
INSERT INTO quorate_documents.log VALUES (21, 1799088941569, '\x6c6f672f70616765', '\x0901086c6f672f70616765e9a7a0cab0889903');
INSERT INTO quorate_documents.log VALUES (22, 1799088941569, '\x6c6f672f70616765', '\x03086c6f672f7061676508756e77616e746564');
INSERT INTO quorate_documents.log VALUES (23, 1799088941569, '\x6c6f672f70616765', '\x1101086c6f672f7061676502013e0102c9c2a75c004489f3e2ca050204746865208489f3e2ca05090a66696e616c207465787403fdbd97ed0e01000dd29096c30801000a89f3e2ca050102080103626f62ffffffffffffff0f0000');
INSERT INTO quorate_documents.log VALUES (24, 1799088941569, '\x6c6f672f70616765', '\x16086c6f672f7061676583d4ba90ae34');
INSERT INTO quorate_documents.log VALUES (25, 1799088941569, '\x6c6f672f64656c65746564', '\x150b6c6f672f64656c657465640001170101d79cf2e001000401047465787406736563726574000000');
INSERT INTO quorate_documents.log VALUES (26, 1799088941569, '\x6c6f672f64656c65746564', '\x13020b6c6f672f64656c6574656400');
INSERT INTO quorate_documents.log VALUES (27, 1799088941569, '\x6c6f672f64656c65746564', '\x09010b6c6f672f64656c65746564e9a7a0cab0889903');
INSERT INTO quorate_documents.log VALUES (28, 1799088941569, '\x6c6f672f756e64656c697665726564', '\x150f6c6f672f756e64656c6976657265640001190101bfabcfcd0300040104746578740870726563696f75730001026379ffffffffffffff0f01117b2274656e616e74223a2261636d65227d00');
INSERT INTO quorate_documents.log VALUES (30, 1799088941569, '\x6c6f672f70616765', '\x0901086c6f672f70616765eaa7a0cab0889903');

INSERT INTO quorate_documents.revocations VALUES ('user', '\x736e617073686f742f657665', 1799088541569000, 1799088541569);
INSERT INTO quorate_documents.revocations VALUES ('user', '\x6c6f672f657665', 1799088941569000, 1799088941569);

INSERT INTO quorate_documents.snapshots VALUES ('\x736e617073686f742f70616765', 15, false, '\x01d3dfd3be0dcd02010d736e617073686f742f706167650204fa90c88002ec9ea290ae346e51444f430100006146050000d29096c308029e819bff020180dbecb60203f7f69c900f02010764656661756c74000200030970617261677261706801000603000e7468652066696e616c2074657874004c383e54a2c33324ad8ed72bc330019e6210dd3f178615a4000093c6627b02b89da290ae3400220001d29096c3080a0101d29096c308020400d29096c308010874656d706c61746500e69da290ae340564726166746a0002d29096c3080a9e819bff020d0203d29096c3080007010764656661756c7403097061726167726170680700d29096c30800060100d29096c3080108029e819bff020044d29096c3080202612084d29096c308090b666972737420647261667401d29096c3080102080203616e6ee69da290ae3403626f62ec9ea290ae34020000e0fbc08baf889903');
INSERT INTO quorate_documents.snapshots VALUES ('\x736e617073686f742f64656c65746564', 15, false, '\x019ed181e209560110736e617073686f742f64656c657465640000d6cd8e9d07f89ea290ae342951444f430100001c130200009fb3bed60101010474657874000100000048f16a400000000091d6024f0000020100c0d9c18baf889903');
INSERT INTO quorate_documents.snapshots VALUES ('\x736e617073686f742f756e64656c697665726564', 15, true, '\x01cce1e5ff07ad010114736e617073686f742f756e64656c6976657265640001aeb3c0dd01ff9ea290ae343751444f43010104746578740870726563696f7573001c1302000086e4bad80901010474657874010100000048cf150000000000addbbee70001026379ff9ea290ae3401000114736e617073686f742f756e64656c6976657265649890c28baf889903010263799890c28baf88990301117b2274656e616e74223a2261636d65227d9890c28baf889903');

ALTER TABLE ONLY quorate_documents.head
    ADD CONSTRAINT head_pkey PRIMARY KEY ("position");

ALTER TABLE ONLY quorate_documents.hooks
    ADD CONSTRAINT hooks_pkey PRIMARY KEY (allowed);

ALTER TABLE ONLY quorate_documents.instances
    ADD CONSTRAINT instances_pkey PRIMARY KEY (id);

ALTER TABLE ONLY quorate_documents.log
    ADD CONSTRAINT log_pkey PRIMARY KEY ("position");

ALTER TABLE ONLY quorate_documents.messages
    ADD CONSTRAINT messages_pkey PRIMARY KEY ("position");

ALTER TABLE ONLY quorate_documents.revocations
    ADD CONSTRAINT revocations_pkey PRIMARY KEY (scope, name);

ALTER TABLE ONLY quorate_documents.snapshots
    ADD CONSTRAINT snapshots_pkey PRIMARY KEY (name);

ALTER TABLE ONLY quorate_documents.untrimmed
    ADD CONSTRAINT untrimmed_pkey PRIMARY KEY ("position", name);

CREATE INDEX log_of_document ON quorate_documents.log USING btree (name, "position");

CREATE INDEX revocations_by_epoch ON quorate_documents.revocations USING btree (epoch);

CREATE INDEX snapshots_undelivered ON quorate_documents.snapshots USING btree (name) WHERE is_undelivered;

