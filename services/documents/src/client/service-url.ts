/** The HTTP address of the documents at an endpoint. That may be `host:port`, or the address that providers of Yjs get. */
export function serviceUrl(endpoint: string): string {
  const url = endpoint.includes("://") ? endpoint.replace(/^ws/, "http") : `http://${endpoint}`;
  // The second slash of the scheme may precede a host of that name.
  return url.replace(/((?<!\/)\/documents)?\/*$/, "/documents");
}
