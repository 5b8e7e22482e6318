// A full-text index in PostgreSQL, which all instances of the application share.

import type { Pool } from "pg";
import type { DocumentChange } from "quorate/node";

export interface SearchResult {
  note: string;
  title: string;
  /** A part of the note's text, in which each match stands between « and ». */
  excerpt: string;
}

/**
 * The change hook. A call can be repeated or late, so only a higher version replaces a row. A deleted note gets a row
 * without text, which searches skip, so that a late call cannot index it again. If your application deletes rows,
 * insert none when `isDeleted` is set.
 */
export async function index(db: Pool, { document, version, text }: DocumentChange) {
  await db.query(
    `INSERT INTO search VALUES ($1, $2, $3) ON CONFLICT (note)
     DO UPDATE SET version = $2, text = $3 WHERE search.version < $2`,
    [document, version, (text ?? "").replaceAll("\0", "")],
  );
}

/** The notes with these words, each with its first line and an excerpt. Without words, those that changed last. */
export async function search(db: Pool, words: string) {
  const { rows } = await db.query<SearchResult>(
    `SELECT note, left(split_part(text, E'\\n', 1), 100) AS title,
       ts_headline('english', body, query, 'StartSel=«, StopSel=», MinWords=8, MaxWords=14') AS excerpt
     FROM search, websearch_to_tsquery('english', $1) AS query,
       regexp_replace(left(text, 200000), '^[^\\n]*', '') AS body
     WHERE text <> '' AND ($1 = '' OR words @@ query)
     ORDER BY ts_rank(words, query) DESC, version DESC LIMIT 50`,
    [words],
  );
  return rows;
}
