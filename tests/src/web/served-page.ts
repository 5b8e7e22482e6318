/** A page with a script that is bundled for browsers, at an origin of its own. */

import http from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";

import { build, type BuildOptions } from "esbuild";

/**
 * Serves a page until the test ends. Resolves to its address.
 *
 * @param entry - The script.
 * @param html - The page, which includes `/page.js`.
 * @param options - More options for the bundle.
 */
export async function servePage(
  t: TestContext,
  entry: string,
  html: string,
  options: BuildOptions = {},
): Promise<string> {
  const bundle = await build({ ...options, entryPoints: [entry], bundle: true, write: false, minify: true });
  const [script] = bundle.outputFiles;
  const server = http.createServer((request, response) => {
    const isScript = request.url === "/page.js";
    response.setHeader("Content-Type", isScript ? "text/javascript" : "text/html");
    response.end(isScript ? script!.contents : html);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
