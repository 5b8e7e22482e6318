-- statements b22346d730463757


SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

CREATE SCHEMA quorate_tx;

CREATE FUNCTION quorate_tx.version() RETURNS integer
    LANGUAGE sql
    AS $$SELECT 1$$;

SET default_tablespace = '';

SET default_table_access_method = heap;

CREATE TABLE quorate_tx.branches (
    branch text NOT NULL COLLATE pg_catalog."C",
    state text NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL
);

CREATE TABLE quorate_tx.identity (
    id text NOT NULL
);

CREATE TABLE quorate_tx.keys (
    digest character varying(64) NOT NULL,
    tx character varying(64) NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL
);

INSERT INTO quorate_tx.branches VALUES ('q.j177aq0j6.myhnt9n1.2yq46p14u.stored', 'decides', '2027-01-04 19:15:21.370472+00');
INSERT INTO quorate_tx.branches VALUES ('q.j177aq0j6.myhnt9n1.2yq46p14u.fresh.stored', 'decides', '2027-01-04 19:15:21.370472+00');
INSERT INTO quorate_tx.branches VALUES ('q.2efuuntgd.myhnt9s1.mr06bdzgd.fresh.stored', 'follows', '2027-01-04 19:15:21.511409+00');
INSERT INTO quorate_tx.branches VALUES ('q.j177aq0j6.myhnt9n1.lost.stored', 'refused', '2027-01-04 19:15:21.577379+00');

INSERT INTO quorate_tx.identity VALUES ('af75f860-94ee-4711-9098-192cd7303160');

INSERT INTO quorate_tx.keys VALUES ('f3d6f0d55b053fdeb0116c2eaffd74e9113b2fd19d7d0675fd8c87a430993b8d', 'q.j177aq0j6.myhnt9n1.2yq46p14u.stored', '2027-01-04 19:15:21.370472+00');

ALTER TABLE ONLY quorate_tx.identity
    ADD CONSTRAINT identity_pkey PRIMARY KEY (id);

ALTER TABLE ONLY quorate_tx.keys
    ADD CONSTRAINT keys_at_digest_key UNIQUE (at, digest);

ALTER TABLE ONLY quorate_tx.keys
    ADD CONSTRAINT keys_pkey PRIMARY KEY (digest);

ALTER TABLE ONLY quorate_tx.branches
    ADD CONSTRAINT quorate_branches_pkey PRIMARY KEY (branch);

GRANT USAGE ON SCHEMA quorate_tx TO PUBLIC;

GRANT SELECT ON TABLE quorate_tx.identity TO PUBLIC;

