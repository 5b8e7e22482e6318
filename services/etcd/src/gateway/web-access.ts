/** Which web pages may use the client port, and under which host names: etcd's `--cors` and `--host-whitelist`. */

import type { OutgoingHttpHeaders } from "node:http";
import { TLSSocket } from "node:tls";

import type { HttpRequest, HttpResponse } from "@quorate/grpc";
import { parseAddress } from "@quorate/net";

import type { MemberFlags } from "../settings.ts";

export type WebAccess = Pick<MemberFlags, "origins" | "hosts" | "hasJsonGateway">;

/**
 * The default access rules. Unlike in etcd, no web page may use the JSON gateway, because a page could write to a node
 * on its visitor's machine.
 */
export const DEFAULT_ACCESS: WebAccess = { origins: [], hosts: [], hasJsonGateway: true };

export function allowsOrigin(origins: WebAccess["origins"], origin: string): boolean {
  return origins.includes("*") || origins.includes(origin);
}

/**
 * Whether a request names an allowed host. With TLS every host is allowed, because the browser has checked the name
 * against the certificate, which rules out DNS rebinding.
 */
export function allowsHost({ hosts }: WebAccess, { headers, socket }: HttpRequest): boolean {
  if (hosts.length === 0 || socket instanceof TLSSocket) return true;
  return hosts.includes(parseAddress(headers.host ?? "", 0)?.host ?? "");
}

/** The headers that let the scripts of `origin` read a response. */
export function corsHeaders(origin: string): OutgoingHttpHeaders {
  return {
    "Access-Control-Allow-Origin": origin,
    "Access-Control-Allow-Methods": "POST, GET, OPTIONS, PUT, DELETE",
    "Access-Control-Allow-Headers": "accept, content-type, authorization",
  };
}

/** Adds the CORS headers that let the requesting page read the response, if its origin is allowed. */
export function shareWithPage({ origins }: WebAccess, request: HttpRequest, response: HttpResponse): void {
  const { origin } = request.headers;
  if (origin === undefined || !allowsOrigin(origins, origin)) return;
  const added = corsHeaders(origins.includes("*") ? "*" : origin);
  const writeHead = response.writeHead.bind(response);
  response.writeHead = (status, headers) => writeHead(status, { ...headers, ...added });
}
