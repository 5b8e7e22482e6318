/** Serves the static files of `@quorate/web`: the status page and the lab. */

import { builtFile } from "@quorate/net/built-file";
import fs from "node:fs";
import path from "node:path";

import type { Route } from "@quorate/http";

export { PICTURED } from "@quorate/web";

/** Security headers for the node's web pages: they may not load external resources, run inline code or be framed. */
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

const DIRECTORY = builtFile("site");

/** Lists the static files of the web page. The list is empty if the page has not been built. */
export function pageFiles(): readonly string[] {
  if (!fs.existsSync(DIRECTORY)) return [];
  return fs.readdirSync(DIRECTORY);
}

/** Reads one static file of the web page. */
export function readPageFile(name: string): Buffer {
  return fs.readFileSync(path.join(DIRECTORY, name));
}

/**
 * Returns the routes for the lab's static files, or none if the page has not been built.
 * @param base - The page's URL path, with a trailing slash.
 */
export function labRoutes(base: string): readonly (readonly [string, Route])[] {
  const files = pageFiles().map((name) => [`${base}${name}`, fileRoute(name)] as const);
  if (files.length === 0) return [];
  const moved = { status: 308, type: "text/plain", body: "", headers: { Location: base } };
  return [
    [base, fileRoute("index.html")],
    // Redirect to the path with the trailing slash, because the page refers to its files by relative URLs.
    [base.slice(0, -1), { method: "GET", answer: () => moved }],
    ...files,
  ];
}

/** Returns the routes for the status page at `/` and the lab at `/lab/`. Both pages load their files from `/lab/`. */
export function pageRoutes(): readonly (readonly [string, Route])[] {
  return [["/", fileRoute("status.html")], ...labRoutes("/lab/")];
}

/** Serves a static file. It is read again for each request, so that the page takes up none of the node's memory. */
function fileRoute(name: string): Route {
  const type = TYPES[path.extname(name)] ?? "application/octet-stream";
  return { method: "GET", answer: () => ({ status: 200, type, body: readPageFile(name) }) };
}
