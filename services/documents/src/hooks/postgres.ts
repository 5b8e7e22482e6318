/**
 * Hooks that load documents from a PostgreSQL table and store them there, in the same format as Hocuspocus's database
 * extension.
 */

import { includes } from "@quorate/crdt/document";

import type { DocumentChange, LoadRequest } from "./hooks.ts";
import { copyOf, type ReadableContent, withContent } from "./readable.ts";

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
  query(sql: string, values: unknown[]): Promise<{ rows: unknown[]; rowCount: number | null }>;
}

/**
 * Maximum number of attempts to write a row that concurrent writers keep changing. After that the hook fails, and the
 * node calls it again later.
 */
const ATTEMPTS = 10;

/**
 * The hooks `load` and `change` for a table of documents. A change is merged into its row, so a late or repeated call loses
 * nothing. Other columns stay as they are. A deleted document keeps its row, without content.
 *
 * @throws the driver's error, when a hook is called. A failed `change` may have written its row, and the node calls it again.
 * @example
 * // CREATE TABLE documents (name text PRIMARY KEY, data bytea);
 * await Documents.start({ dataDir: "data", ...postgresHooks(new pg.Pool()) });
 */
export function postgresHooks(
  database: Database,
  { table: given = "documents", columns = {} }: PostgresHooksOptions = {},
): {
  readonly load: (request: LoadRequest) => Promise<Uint8Array | undefined>;
  readonly change: (change: Pick<DocumentChange, "document" | "update">) => Promise<void>;
} {
  const table = given.split(".").map(quoted).join(".");
  const [name, data] = [quoted(columns.name ?? "name"), quoted(columns.data ?? "data")];
  const forms = (["json", "text"] as const).filter((form) => columns[form] !== undefined);
  const written = [data, ...forms.map((form) => quoted(columns[form]!))];
  const places = written.map((_, index) => `$${index + 2}`).join();
  // `xmin` changes with each write of a row, so it serves as the version for a compare-and-swap.
  const select = `SELECT NULLIF(${data}, '') AS data, xmin::text FROM ${table} WHERE ${name} = $1`;
  const insert = `INSERT INTO ${table} (${name}, ${written.join()}) VALUES ($1, ${places})
    ON CONFLICT (${name}) DO NOTHING`;
  const replace = `UPDATE ${table} SET (${written.join()}) = ROW(${places})
    WHERE ${name} = $1 AND xmin::text = $${written.length + 2}`;
  const rowOf = async (document: string) => {
    const { rows } = await database.query(select, [document]);
    return rows[0] as { readonly data: Uint8Array | null; readonly xmin: string } | undefined;
  };
  return {
    load: async ({ document }) => (await rowOf(document))?.data ?? undefined,
    change: async ({ document, update }) => {
      for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
        const row = await rowOf(document);
        const content = withContent({ update: row?.data ? merged(update, row.data) : update });
        const derived = forms.map((form) => columnOf(content, form));
        const values = [document, Buffer.from(content.update), ...derived];
        const { rowCount } = await (row === undefined
          ? database.query(insert, values)
          : database.query(replace, [...values, row.xmin]));
        if (rowCount === 1) return;
      }
      throw new Error(`the row of ${document} keeps changing, or a policy forbids writing it`);
    },
  };
}

function merged(update: Uint8Array, stored: Uint8Array): Uint8Array {
  if (includes(copyOf(update), stored)) return update;
  // Load the stored document first, and merge the update into it. An outdated update may still contain content that was
  // deleted since, and this order keeps that content out of the row.
  const doc = copyOf(stored);
  doc.apply(update);
  return doc.encode();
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
