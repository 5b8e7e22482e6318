/** Runs Node's Windows build under Wine, for the `windows` row of tools/test-jobs.mjs. */

/** Patterns for the names of single tests that fail only because of Wine. */
const SKIPPED = [
  "^lmdb: ",
  // Under Wine, 2,000 concurrent streams stall even between Node's own HTTP/2 client and server.
  "many concurrent calls each get their own answer",
  // This test reads the source through Git, which is not installed under Wine.
  "the source contains each message that the page quotes",
];

/** Installs Wine if necessary. Resolves to its environment, and to a function that builds a job's command line. */
export async function windowsNode() {
  const { installPeer, peerFile } = await import("../tests/testkit/dist/peers/installed.js");
  installPeer("windows");
  // Wine shows Linux's files as the drive Z.
  const preload = new URL("wine-preload.mjs", import.meta.url).href.replace("file:///", "file:///Z:/");
  const env = {
    WINEPREFIX: peerFile("windows", "prefix"),
    WINEPATH: `Z:${peerFile("windows", "env")}`.replaceAll("/", "\\"),
    WINEDEBUG: "-all",
    NODE_OPTIONS: `--import=${preload}`,
  };
  const skips = SKIPPED.map((name) => `--test-skip-pattern=${name}`);
  return { env, launch: (args) => ["wine", peerFile("windows", "env/node.exe"), ...skips, ...args] };
}
