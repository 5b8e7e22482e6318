/**
 * Hooks that import documents from the application's own PostgreSQL table and export them there, in the same format as
 * Hocuspocus's database extension.
 */

import { includes } from "@quorate/crdt/document";
import { checkOptionNames } from "@quorate/kernel";

import { isBlank, isBlankUpdate } from "./blank.ts";
import type { DocumentChange, LoadRequest } from "./hooks.ts";
import { copyOf, type ReadableContent, withContent } from "./readable.ts";

export interface PostgresHooksOptions {
  /**
   * The table's name, optionally as `schema.table`. Names are quoted, so they are case-sensitive. Default: `documents`.
   */
  readonly table?: string | undefined;
  readonly columns?: {
    /** The column with the document's name, which must be unique. Default: `name`. */
    readonly name?: string | undefined;
    /** The `bytea` column with the whole document as a Yjs update. Default: `data`. */
    readonly data?: string | undefined;
    /**
     * A `jsonb` column for queries. It gets an object with the document's top-level shared types by name, where XML is
     * converted to ProseMirror's JSON. Default: none.
     */
    readonly json?: string | undefined;
    /** A `text` column for searching, which gets the document's plain text. Default: none. */
    readonly text?: string | undefined;
  };
}

/** A `Pool` or a `Client` of `pg`. */
interface Database {
  query(sql: string, values: unknown[]): Promise<{ rows: unknown[] }>;
  listenerCount?(event: "error"): number;
  on?(event: "error", listener: () => void): unknown;
}

/**
 * Maximum number of attempts to write a row that concurrent writers keep changing. After that the hook fails, and the
 * node calls it again later.
 */
const ATTEMPTS = 10;
/** The hooks remember their last write for this many documents. */
const REMEMBERED = 10_000;
const IMPORT = 'import it first, as "Import rows that have only JSON" in the guide shows, or empty the row';
const MERGE = "stop the row's other writer, and merge its value with documents.content().apply, or empty the row";

/**
 * The hooks `load` and `change` for a table of documents. A change overwrites its row only with a later state of the
 * same document, so neither a late call nor another writer of the row loses anything. Other columns stay as they are. A
 * deleted document keeps its row, without content, but gets no new row.
 *
 * @throws the driver's error, when a hook is called, or an Error if the row has content that the export would destroy.
 *   A failed `change` may have written its row, and the node calls it again.
 * @example
 * // CREATE TABLE documents (name text PRIMARY KEY, data bytea);
 * await Documents.start({ database: pool, authenticate, ...postgresHooks(pool) });
 */
export function postgresHooks(
  database: Database,
  options: PostgresHooksOptions = {},
): {
  readonly load: (request: Pick<LoadRequest, "document">) => Promise<Uint8Array | undefined>;
  readonly change: (
    change: Pick<DocumentChange, "document" | "update" | "version"> & { readonly isDeleted?: boolean },
  ) => Promise<void>;
} {
  const { table: given = "documents", columns = {} } = checked(database, options);
  const table = given.split(".").map(quoted).join(".");
  const [name, data] = [quoted(columns.name ?? "name"), quoted(columns.data ?? "data")];
  const forms = (["json", "text"] as const).filter((form) => columns[form] !== undefined);
  const others = forms.map((form) => quoted(columns[form]!));
  const written = [data, ...others];
  const places = written.map((_, index) => `$${index + 2}`).join();
  // Base64 is a third shorter than the hexadecimal form in which the driver would receive the bytes.
  const select = `SELECT xmin::text, CASE WHEN xmin::text <> $2 THEN encode(${data}, 'base64') END AS data,
    ${hasContent(others)} AS "hasOthers", coalesce(length(${data}), 0) AS length FROM ${table} WHERE ${name} = $1`;
  const selectOthers = `SELECT ${forms.map((form, at) => `${others[at]}::text AS "${form}"`).join()} FROM ${table}
    WHERE ${name} = $1 AND xmin::text = $2`;
  const insert = `INSERT INTO ${table} (${name}, ${written.join()}) VALUES ($1, ${places})
    ON CONFLICT (${name}) DO NOTHING RETURNING xmin::text`;
  const replace = `UPDATE ${table} SET (${written.join()}) = ROW(${places})
    WHERE ${name} = $1 AND xmin::text = $${written.length + 2} RETURNING xmin::text`;
  // When PostgreSQL restarts, the connections that these hooks have left idle report errors. Without a listener, those
  // end the process.
  if (database.listenerCount?.("error") === 0) database.on?.("error", () => {});
  /**
   * For each document, the version that we last wrote to its row, and the row's `xmin` after that write. If the `xmin`
   * is unchanged, nobody else has written the row, so a later version can overwrite it without reading its content.
   */
  const writes = new Map<string, { readonly xmin: string; readonly version: number }>();
  /** Reads a row, but leaves out its content if it still has the given `xmin`. */
  const rowOf = async (document: string, xmin = ""): Promise<Row | undefined> => {
    const { rows } = await database.query(select, [document, xmin]);
    const found = rows[0] as SelectedRow | undefined;
    if (found === undefined) return undefined;
    const row = { xmin: found.xmin, data: found.data ? Buffer.from(found.data, "base64") : null };
    // A row was never imported if only its other columns have content. `data` is then missing, is the empty update of
    // two bytes, or has just the empty paragraph that an editor writes when it opens a page.
    let needsImport = found.hasOthers === true && found.length <= 2;
    if (found.hasOthers === true && !needsImport && row.data !== null && isBlankUpdate(row.data)) {
      const [other] = (await database.query(selectOthers, [document, row.xmin])).rows as (OtherColumns | undefined)[];
      needsImport = !isBlank([JSON.parse(other?.json ?? "null"), other?.text]);
    }
    if (needsImport) {
      throw new Error(`the row of ${document} has content in ${others.join(" or ")}, but none in ${data}: ${IMPORT}`);
    }
    return row;
  };
  return {
    load: async ({ document }) => (await rowOf(document))?.data ?? undefined,
    change: async ({ document, update, version, isDeleted = false }) => {
      for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
        const last = writes.get(document);
        const row = await rowOf(document, last !== undefined && last.version < version ? last.xmin : undefined);
        // The application may have deleted the row already, for example through ON DELETE CASCADE. It must not come
        // back.
        if (row === undefined && isDeleted) return;
        const whole = row?.data ? latestOf(update, row.data, isDeleted) : update;
        if (whole === undefined) throw new Error(`the row of ${document} has edits that the document lacks: ${MERGE}`);
        const content = withContent({ update: whole });
        const derived = forms.map((form) => columnOf(content, form));
        const values = [document, Buffer.from(whole.buffer, whole.byteOffset, whole.length), ...derived];
        const { rows } = await (row === undefined
          ? database.query(insert, values)
          : database.query(replace, [...values, row.xmin]));
        const stored = rows[0] as Pick<Row, "xmin"> | undefined;
        if (stored === undefined) continue;
        if (writes.size >= REMEMBERED) writes.clear();
        if (whole === update) writes.set(document, { xmin: stored.xmin, version });
        return;
      }
      throw new Error(`the row of ${document} keeps changing, or a policy forbids writing it`);
    },
  };
}

/** @throws TypeError that names the wrong argument or option. */
function checked(database: Partial<Database> | undefined, options: PostgresHooksOptions): PostgresHooksOptions {
  if (typeof database?.query !== "function") throw new TypeError("postgresHooks needs a Pool or a Client of pg");
  checkOptionNames(options, { table: true, columns: true });
  checkOptionNames(options.columns ?? {}, { name: true, data: true, json: true, text: true }, "columns");
  return options;
}

/** A row's content, and its `xmin`. PostgreSQL changes `xmin` with each write, so it serves as the row's version. */
interface Row {
  readonly data: Uint8Array | null;
  readonly xmin: string;
}

interface SelectedRow {
  /** The content in Base64. */
  readonly data: string | null;
  readonly xmin: string;
  /** The content's length in bytes. */
  readonly length: number;
  /** Whether the `json` or the `text` column has a value. */
  readonly hasOthers: boolean | null;
}

type OtherColumns = Partial<Record<keyof ReadableContent, string | null>>;

/** Returns the SQL condition for a row that has a value in one of the `others` columns, which the hooks only write. */
function hasContent(others: readonly string[]): string {
  return others.map((column) => `${column}::text NOT IN ('', '{}', 'null')`).join(" OR ") || "false";
}

/**
 * Returns what a row must hold. All states of a document come from one log, so a later one includes each earlier one.
 * If neither includes the other, the row has edits from elsewhere. Only a deletion may overwrite those, so the result
 * is otherwise undefined.
 * @throws DocumentError if the row is not a valid update.
 */
function latestOf(update: Uint8Array, row: Uint8Array, isDeleted: boolean): Uint8Array | undefined {
  if (includes(copyOf(update), row)) return update;
  if (includes(copyOf(row), update)) return row;
  return isDeleted ? update : undefined;
}

/**
 * Returns the value for the `json` or `text` column. U+0000 and unpaired surrogates become U+FFFD, because PostgreSQL
 * rejects them and the document could then not be stored.
 */
function columnOf(content: ReadableContent, form: keyof ReadableContent): string | null {
  if (form === "text") return content.text?.replaceAll("\0", "\ufffd") ?? null;
  return JSON.stringify(content.json).replaceAll(/\\(?:u0000|ud[89a-f]..|.)/g, (escape) => {
    return escape.length > 2 ? "\ufffd" : escape;
  });
}

function quoted(identifier: string): string {
  return `"${identifier.replaceAll('"', '""')}"`;
}
