/** Which web pages may use the JSON-RPC port. A browser names the origin of the page in each request. */

/** `*` for all, or origins such as `https://app.example.com`. */
export type AllowedOrigins = "*" | readonly string[];

/** Wallets: their requests have the origin of the extension and not that of a page. */
const EXTENSION = /^(chrome|moz|safari-web)-extension:\/\//;

/** @param origin - Undefined for programs that are not browsers. */
export function isAllowed(origin: string | undefined, allowed: AllowedOrigins): boolean {
  if (origin === undefined || allowed === "*") return true;
  return EXTENSION.test(origin) || allowed.includes(origin);
}
