/**
 * Writes `docs/reference/settings.md` from the tables of settings, or with `--print` prints it. Needs a build. It also
 * writes the names of the settings' variables for the clients, which are too small to load the tables.
 */
import { writeFileSync } from "node:fs";

import { helpOf, sections, settingTable, variableOf } from "../apps/server/dist/settings/index.js";

const INTRODUCTION = `# Settings

<!-- Written by npm run generate. -->

You can give each setting as a flag, as an environment variable, or in a JSON file. For example, these three set the same data directory:

\`\`\`sh
quorate serve --data-dir /var/lib/quorate
QUORATE_DATA_DIR=/var/lib/quorate quorate serve
quorate serve --config quorate.json    # the file contains { "dataDir": "/var/lib/quorate" }
\`\`\`

A flag overrides a variable, and a variable overrides the file. You can also name the file in \`QUORATE_CONFIG\`. A variable that begins with \`QUORATE_\` and that Quorate does not know gets a warning. An empty variable is refused, unless a flag or the file gives the setting, or its default is a number.

- \`quorate serve\` accepts every flag on this page.
- \`quorate up\` starts several nodes, so it does not accept the flags marked with †, which apply to a single node.
- \`quorate etcd\` and \`quorate zookeeper\` take etcd's and ZooKeeper's own settings, and translate them. Give any other setting as a variable or in the file.
- In code, \`quorate/node\` and \`quorate/testing\` take settings under the names that they have in the file: \`flags: { httpPort: 7500 }\`.
`;

const parts = Array.from(sections, ([title, table]) => {
  return `\n## Settings of ${title}\n\n${Object.entries(table).map(lineOf).join("")}`;
});
const page = INTRODUCTION + parts.join("");
if (process.argv.includes("--print")) process.stdout.write(page);
else {
  writeFileSync(new URL("../docs/reference/settings.md", import.meta.url), page);
  writeFileSync(new URL("../runtime/calls/src/node/setting-variables.ts", import.meta.url), variablesModule());
}

function variablesModule() {
  const names = Object.keys(settingTable).map((name) => variableOf(name).replace("QUORATE_", ""));
  const lines = names
    .toSorted()
    .join(" ")
    .replaceAll(/(.{1,119})(?: |$)/g, "$1\n");
  return `// Written by npm run generate.

/** The environment variables of a node's settings, without their prefix \`QUORATE_\`, separated by white space. */
export const SETTING_VARIABLES: string = \`
${lines}\`;
`;
}

function lineOf([name, setting]) {
  const [flag, text] = helpOf(name, setting);
  const choice = setting.argument === "<port>" ? null : /from \d+ to \d+$|^one of .*/.exec(setting.allowed);
  const escaped = [text, ...(choice ?? [])].join("; ").replaceAll(/[*<]/g, "\\$&");
  return `- \`${flag}\`${setting.isPerNode ? "†" : ""}: ${escaped}\n`;
}
