/** Which web pages may use a service. Browsers let every page connect to every server, and name the page's origin. */

import type { IncomingMessage } from "node:http";

import { isLoopback } from "@quorate/net";

/** `*` for all, or origins such as `https://app.example.com`. */
export type AllowedOrigins = "*" | readonly string[];

export interface AllowedPages {
  readonly origins: AllowedOrigins;
  /**
   * Also pages from the host of the request, at any port: an application in development has its own server. Only behind
   * a router, which checks that the host is this one.
   */
  readonly ofOwnHost?: boolean;
  /** Also extensions of browsers, such as wallets. */
  readonly extensions?: boolean;
  /** The end of a refusal, such as the name of a setting. */
  readonly remedy: string;
}

const EXTENSION = /^(chrome|moz|safari-web)-extension:\/\//;

/** Why a request is refused; undefined for an allowed page, and for programs that are not browsers. */
export function pageRefusal(
  { headers: { origin, host = "" } }: IncomingMessage,
  { origins, ofOwnHost = false, extensions = false, remedy }: AllowedPages,
): string | undefined {
  if (origin === undefined || origins === "*" || origins.includes(origin)) return undefined;
  if (extensions && EXTENSION.test(origin)) return undefined;
  if (ofOwnHost && isSameHost(hostOf(origin), hostOf(`http://${host}`))) return undefined;
  return `web pages from ${origin} are not allowed: ${remedy}`;
}

/** Empty for an origin without a host, such as `null`. */
function hostOf(url: string): string {
  return URL.canParse(url) ? new URL(url).hostname.replaceAll(/^\[|\]$/g, "") : "";
}

function isSameHost(page: string, own: string): boolean {
  const isLocal = (host: string): boolean => host.endsWith(".localhost") || isLoopback(host);
  return page !== "" && (page === own || (isLocal(page) && isLocal(own)));
}
