/**
 * Returns the HTTP URL of the documents service at an endpoint. The endpoint may be `host:port`, or the WebSocket URL
 * that Yjs providers are given.
 */
export function serviceUrl(endpoint: string): string {
  const url = endpoint.includes("://") ? endpoint.replace(/^ws/, "http") : `http://${endpoint}`;
  // The lookbehind keeps a host that is named `documents`, as in `http://documents`, from being taken for the path.
  return url.replace(/((?<!\/)\/documents)?\/*$/, "/documents");
}
