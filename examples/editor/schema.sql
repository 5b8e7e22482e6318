-- Copies of the application that start together take turns.
SELECT pg_advisory_xact_lock(1);

CREATE TABLE IF NOT EXISTS users (
  name text PRIMARY KEY,
  access text NOT NULL CHECK (access IN ('read', 'write')),
  salt bytea NOT NULL,
  hash bytea NOT NULL
);

CREATE TABLE IF NOT EXISTS logins (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  name text NOT NULL REFERENCES users,
  expires timestamptz NOT NULL DEFAULT now() + interval '7 days'
);

CREATE TABLE IF NOT EXISTS search (
  note text PRIMARY KEY,
  version bigint NOT NULL,
  text text NOT NULL,
  words tsvector GENERATED ALWAYS AS (to_tsvector('english', left(text, 200000))) STORED
);

CREATE INDEX IF NOT EXISTS search_words ON search USING gin (words);
