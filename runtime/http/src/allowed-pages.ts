/**
 * Decides which web pages may use a service. A browser lets any page connect to any server, but it sends the page's
 * origin, which the server can check.
 */

import type { IncomingMessage } from "node:http";

import { isLoopback } from "@quorate/net";

/** `*` for all, or origins such as `https://app.example.com`. */
export type AllowedOrigins = "*" | readonly string[];

export interface AllowedPages {
  readonly origins: AllowedOrigins;
  /**
   * Whether to also allow pages that come from this server's host but another port, such as an application's
   * development server. Use this only behind a `router`, which verifies the request's `Host` header.
   */
  readonly allowsOwnHost?: boolean;
  /** Whether to also allow browser extensions, such as wallets. */
  readonly extensions?: boolean;
  /** Advice that is appended to the refusal message, such as the name of the setting that would allow the page. */
  readonly remedy: string;
}

const EXTENSION = /^(chrome|moz|safari-web)-extension:\/\//;

/**
 * Returns the reason for refusing a request. Returns undefined for an allowed page, and for a client that is not a
 * browser and so sends no origin.
 */
export function pageRefusal(
  { headers: { origin, host = "" } }: Pick<IncomingMessage, "headers">,
  { origins, allowsOwnHost = false, extensions = false, remedy }: AllowedPages,
): string | undefined {
  if (origin === undefined || origins === "*" || origins.includes(origin)) return undefined;
  if (extensions && EXTENSION.test(origin)) return undefined;
  if (allowsOwnHost && isSameHost(hostOf(origin), hostOf(`http://${host}`))) return undefined;
  return `web pages from ${origin} are not allowed: ${remedy}`;
}

/** Returns a URL's host name, or "" for an origin without a host, such as `null`. */
function hostOf(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname.replaceAll(/^\[|\]$/g, "") : "";
}

function isSameHost(page: string, own: string): boolean {
  const isLocal = (host: string): boolean => host.endsWith(".localhost") || isLoopback(host);
  return page !== "" && (page === own || (isLocal(page) && isLocal(own)));
}
