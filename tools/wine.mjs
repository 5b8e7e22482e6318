/** Runs Node's Windows build under Wine, for the `windows` suite of tools/test.mjs. */
import { spawnSync } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

/**
 * Prepares Wine, and returns a function that runs Windows' Node with the given arguments and environment variables.
 * That function returns Node's exit status.
 */
export async function windowsNode() {
  const { installPeer, peerFile } = await import("../testkit/dist/peers/installed.js");
  installPeer("windows");
  const own = {
    WINEPREFIX: peerFile("windows", "prefix"),
    WINEPATH: `Z:${peerFile("windows", "env")}`.replaceAll("/", "\\"),
    WINEDEBUG: "-all",
    NODE_OPTIONS: `--import=${onDriveZ(new URL("wine-preload.mjs", import.meta.url).href)}`,
  };
  return (args, env) => {
    // Collect the output in a file, because Node under Wine cannot use a pipe or a terminal that it inherits from
    // Linux.
    const folder = mkdtempSync(path.join(tmpdir(), "quorate-wine-"));
    const file = path.join(folder, "output");
    const output = openSync(file, "a");
    try {
      const command = [peerFile("windows", "env/node.exe"), ...args.map((each) => onDriveZ(each))];
      const options = { env: { ...env, ...own }, stdio: ["ignore", output, output] };
      return spawnSync("wine", command, options).status ?? 1;
    } finally {
      closeSync(output);
      process.stdout.write(readFileSync(file));
      rmSync(folder, { recursive: true });
    }
  };
}

/** Rewrites a file URL for Wine, which shows Linux's files as the drive Z. */
function onDriveZ(text) {
  return text.replace("file:///", "file:///Z:/");
}
