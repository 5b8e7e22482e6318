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
