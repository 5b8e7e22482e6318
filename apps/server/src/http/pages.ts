/** Serves the static files of `@quorate/web`: the status page and the lab. */

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";

import type { Route } from "@quorate/http";
import { SITE } from "@quorate/web";

export { PICTURED } from "@quorate/web";

/** The pages of a node load no external resources, have no inline code and cannot be framed. */
export const PAGE_HEADERS: Readonly<Record<string, string>> = {
  "Cache-Control": "no-store",
  "Content-Security-Policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "Cross-Origin-Opener-Policy": "same-origin",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Referrer-Policy": "no-referrer",
  "X-Content-Type-Options": "nosniff",
};

const TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css; charset=utf-8",
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
};

const DIRECTORY = fileURLToPath(SITE);

/** The names of the files of the page. There are none if it was not built. */
export function pageFiles(): readonly string[] {
  if (!fs.existsSync(DIRECTORY)) return [];
  return fs.readdirSync(DIRECTORY).map((name) => name.replace(/\.gz$/, ""));
}

/** In the packed package, the files that only the page uses are compressed. */
export function readPageFile(name: string): Buffer {
  const file = path.join(DIRECTORY, name);
  return fs.existsSync(file) ? fs.readFileSync(file) : gunzipSync(fs.readFileSync(`${file}.gz`));
}

/**
 * Routes for the files of the page. There are none if it was not built.
 *
 * @param base - The path of the page, with a slash at its end.
 */
export function labRoutes(base: string): readonly (readonly [string, Route])[] {
  const files = pageFiles().map((name) => [`${base}${name}`, fileRoute(name)] as const);
  if (files.length === 0) return [];
  const moved = { status: 308, type: "text/plain", body: "", headers: { Location: base } };
  return [
    [base, fileRoute("index.html")],
    // The page refers to its files relative to its own path.
    [base.slice(0, -1), { method: "GET", answer: () => moved }],
    ...files,
  ];
}

/** The status page, and the lab below `/lab/`, where the files of both are. */
export function pageRoutes(): readonly (readonly [string, Route])[] {
  return [["/", fileRoute("status.html")], ...labRoutes("/lab/")];
}

/** The file is read on each request, so that the page takes no memory of a node. */
function fileRoute(name: string): Route {
  const type = TYPES[path.extname(name)] ?? "application/octet-stream";
  return {
    method: "GET",
    answer: () => ({ status: 200, type, body: readPageFile(name) }),
  };
}
