/**
 * Which web pages may use documents. Browsers let every page connect to every server, and name the page's origin.
 */

import type { IncomingMessage } from "node:http";

import { isLoopback } from "@quorate/net";

/** `*` for all, or origins such as `https://app.example.com`. */
export type AllowedOrigins = "*" | readonly string[];

/**
 * Allows pages from the host of the request, at any port: an application in development has its own server. The caller
 * has checked that the host is this one.
 */
export function allowsPage({ headers }: IncomingMessage, allowed: AllowedOrigins): boolean {
  const { origin, host = "" } = headers;
  // Programs that are not browsers.
  if (origin === undefined || allowed === "*" || allowed.includes(origin)) return true;
  const page = hostOf(origin);
  const own = hostOf(`http://${host}`);
  return page !== "" && (page === own || (isLocal(page) && isLocal(own)));
}

/** Empty for an origin without a host, such as `null`. */
function hostOf(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname.replaceAll(/^\[|\]$/g, "") : "";
}

function isLocal(host: string): boolean {
  return host === "localhost" || host.endsWith(".localhost") || isLoopback(host);
}
