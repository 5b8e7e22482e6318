/**
 * Returns the HTTP URL of the documents service at an endpoint. The endpoint may be `host:port`, or the WebSocket URL
 * that Yjs providers are given.
 */
export function serviceUrl(endpoint: string): string {
  const url = endpoint.includes("://") ? endpoint.replace(/^ws/, "http") : `http://${endpoint}`;
  // Do not append `/documents` a second time. The lookbehind is for a URL such as `http://documents`, where that word
  // is the host and not the path.
  return url.replace(/((?<!\/)\/documents)?\/*$/, "/documents");
}

/** Checks the options that both clients take. @throws TypeError */
export function checkAccess({
  endpoints,
  token = "",
}: {
  readonly endpoints: unknown;
  readonly token?: unknown;
}): void {
  if (!Array.isArray(endpoints) || !endpoints.every(isEndpoint)) {
    throw new TypeError('endpoints must be a list of addresses, such as ["http://10.0.0.1:7500"]');
  }
  if (typeof token !== "string" && typeof token !== "function")
    throw new TypeError("token must be a string or a function");
}

function isEndpoint(endpoint: unknown): boolean {
  try {
    return /^https?:$/.test(new URL(serviceUrl(endpoint as string)).protocol);
  } catch {
    return false;
  }
}
