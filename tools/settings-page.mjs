/** Writes `docs/reference/settings.md` from the tables of settings, or with `--print` prints it. Needs a build. */
import { writeFileSync } from "node:fs";

import { helpOf, sections } from "../apps/server/dist/settings/index.js";

const INTRODUCTION = `# Settings

<!-- Written by npm run generate. -->

A setting has the same name everywhere: the flag \`--data-dir\` overrides the variable \`QUORATE_DATA_DIR\`, which overrides
\`dataDir\` in the JSON file of \`--config\` or \`QUORATE_CONFIG\`. \`quorate serve\` has all flags, and \`quorate up\` those without †,
which marks settings of a single node. \`quorate etcd\` and \`quorate zookeeper\` translate the original's settings, and read the others
from variables or the file. \`quorate/node\` and \`quorate/testing\` take \`flags: { dataDir }\`.
`;

const parts = Array.from(sections, ([title, table]) => {
  return `\n## Settings of ${title}\n\n${Object.entries(table).map(lineOf).join("")}`;
});
const page = INTRODUCTION + parts.join("");
if (process.argv.includes("--print")) process.stdout.write(page);
else writeFileSync(new URL("../docs/reference/settings.md", import.meta.url), page);

function lineOf([name, setting]) {
  const [flag, text] = helpOf(name, setting);
  const choice =
    setting.argument === "<port>" ? null : /from \d+ to \d+$|^one of .*/.exec(setting.allowed);
  const escaped = [text, ...(choice ?? [])].join("; ").replaceAll(/[*<]/g, "\\$&");
  return `- \`${flag}\`${setting.isPerNode ? "†" : ""}: ${escaped}\n`;
}
