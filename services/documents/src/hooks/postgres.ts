/**
 * Hooks that load documents from a PostgreSQL table and store them there, in the same format as Hocuspocus's database
 * extension.
 */

import { checkOptionNames } from "@quorate/kernel";

import { hasAllOf } from "../storage/known-ids.ts";
import { merged } from "../storage/rows.ts";
import type { DocumentChange, LoadRequest } from "./hooks.ts";
import { type ReadableContent, withContent } from "./readable.ts";

export interface PostgresHooksOptions {
  /**
   * The table's name, optionally as `schema.table`. Names are quoted, so they are case-sensitive. Default: `documents`.
   */
  readonly table?: string;
  readonly columns?: {
    /** The column with the document's name, which must be unique. Default: `name`. */
    readonly name?: string;
    /** The `bytea` column with the whole document as a Yjs update. Default: `data`. */
    readonly data?: string;
    /**
     * A `jsonb` column for queries. It gets an object with the document's top-level shared types by name, where XML is
     * converted to ProseMirror's JSON. Default: none.
     */
    readonly json?: string;
    /** A `text` column for searching, which gets the document's plain text. Default: none. */
    readonly text?: string;
  };
}

/** A `Pool` or a `Client` of `pg`. */
interface Database {
  query(sql: string, values: unknown[]): Promise<{ rows: unknown[] }>;
}

/**
 * Maximum number of attempts to write a row that concurrent writers keep changing. After that the hook fails, and the
 * node calls it again later.
 */
const ATTEMPTS = 10;
/** Memory limit for the cache of rows, and the memory that a row takes besides its content. */
const RECENT_BYTES = 64 << 20;
const ROW_BYTES = 1000;

/**
 * The hooks `load` and `change` for a table of documents. A change is merged into its row, so a late or repeated call loses
 * nothing. Other columns stay as they are. A deleted document keeps its row, without content.
 *
 * @throws the driver's error, when a hook is called. `change` also fails once if it finds that the row was replaced. A failed
 *   `change` may have written its row, and the node calls it again.
 * @example
 * // CREATE TABLE documents (name text PRIMARY KEY, data bytea);
 * await Documents.start({ dataDir: "data", ...postgresHooks(new pg.Pool()) });
 */
export function postgresHooks(
  database: Database,
  options: PostgresHooksOptions = {},
): {
  readonly load: (request: Pick<LoadRequest, "document">) => Promise<Uint8Array | undefined>;
  readonly change: (change: Pick<DocumentChange, "document" | "update">) => Promise<void>;
} {
  const { table: given = "documents", columns = {} } = checked(database, options);
  const table = given.split(".").map(quoted).join(".");
  const [name, data] = [quoted(columns.name ?? "name"), quoted(columns.data ?? "data")];
  const forms = (["json", "text"] as const).filter((form) => columns[form] !== undefined);
  const written = [data, ...forms.map((form) => quoted(columns[form]!))];
  const places = written.map((_, index) => `$${index + 2}`).join();
  // Base64 is a third shorter than the hexadecimal form in which the driver would receive the bytes.
  const select = `SELECT xmin::text, CASE WHEN xmin::text <> $2 THEN encode(${data}, 'base64') END AS data
    FROM ${table} WHERE ${name} = $1`;
  const insert = `INSERT INTO ${table} (${name}, ${written.join()}) VALUES ($1, ${places})
    ON CONFLICT (${name}) DO NOTHING RETURNING xmin::text`;
  const replace = `UPDATE ${table} SET (${written.join()}) = ROW(${places})
    WHERE ${name} = $1 AND xmin::text = $${written.length + 2} RETURNING xmin::text`;
  const recent = new RecentRows();
  const rowOf = async (document: string): Promise<Row | undefined> => {
    const known = recent.get(document);
    const { rows } = await database.query(select, [document, known?.xmin ?? ""]);
    const found = rows[0] as { readonly data: string | null; readonly xmin: string } | undefined;
    if (found === undefined) {
      recent.delete(document);
      return undefined;
    }
    const row =
      found.xmin === known?.xmin ? known : { ...found, data: found.data ? Buffer.from(found.data, "base64") : null };
    recent.set(document, row);
    return row;
  };
  return {
    load: async ({ document }) => (await rowOf(document))?.data ?? undefined,
    change: async ({ document, update }) => {
      const before = recent.get(document)?.data;
      for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
        const row = await rowOf(document);
        // The application has replaced the row, and merging would write the old content back. Fail this call once, to
        // give the application time to call `unload`, which discards the change.
        if (before && wasReplaced(before, row?.data, update))
          throw new Error(`the row of ${document} was replaced, so its change waits for a call of unload`);
        const whole = row?.data ? merged(update, row.data) : update;
        const content = withContent({ update: whole });
        const derived = forms.map((form) => columnOf(content, form));
        const values = [document, Buffer.from(whole.buffer, whole.byteOffset, whole.length), ...derived];
        const { rows } = await (row === undefined
          ? database.query(insert, values)
          : database.query(replace, [...values, row.xmin]));
        const stored = rows[0] as Pick<Row, "xmin"> | undefined;
        if (stored !== undefined) return recent.set(document, { data: whole, xmin: stored.xmin });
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

/**
 * Whether the application has replaced or removed a row, while `update` still has the content from before the
 * replacement. These hooks only ever add to a row. So if the row `now` lacks something that it had `before`, somebody
 * else wrote it.
 */
function wasReplaced(before: Uint8Array, now: Uint8Array | null | undefined, update: Uint8Array): boolean {
  if (!now) return true;
  if (now === before || hasAllOf(now, before)) return false;
  // If the update has content that is new in the row, another node has already loaded the replacement.
  return hasAllOf(before, now) || !hasAllOf(update, now);
}

/** A row's content, and its `xmin`. PostgreSQL changes `xmin` with each write, so it serves as the row's version. */
interface Row {
  readonly data: Uint8Array | null;
  readonly xmin: string;
}

/** The rows that were used last. While a row's version stays the same, it is neither transferred nor decoded again. */
class RecentRows {
  private readonly rows = new Map<string, Row>();
  private bytes = 0;

  get(name: string): Row | undefined {
    return this.rows.get(name);
  }

  set(name: string, row: Row): void {
    this.delete(name);
    this.rows.set(name, row);
    this.bytes += ROW_BYTES + (row.data?.length ?? 0);
    for (const oldest of this.rows.keys()) {
      if (this.bytes <= RECENT_BYTES) return;
      this.delete(oldest);
    }
  }

  delete(name: string): void {
    const row = this.rows.get(name);
    if (row !== undefined) this.bytes -= ROW_BYTES + (row.data?.length ?? 0);
    this.rows.delete(name);
  }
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
