/** Builds the home page from the README, and records the run that its moving picture shows. */
import { readFileSync } from "node:fs";

import { simulate } from "quorate/testing";
import { transformWithEsbuild } from "vite";

const INSTALL =
  '```sh\n# Not released yet: see "Get started".\nnpm install git+REPOSITORY_URL\nnpx quorate up  # runs a local cluster\n```';
const INSTANCES = ["A", "B", "C"];
/** The instance that gets the lock as the fourth crashes with it, after each has had one turn. */
const CRASHING_TURN = 4;

/**
 * Returns the home page's Markdown. home.yaml replaces the README's title, and the line that installs the package
 * replaces its commands. The README's example moves to the top, beside a recording of that example.
 */
export async function homePage() {
  const readme = readFileSync("README.md", "utf8");
  const [section, example, explanation] = /^## A lock in a service\n\n(```[^]*?^```)([^]*?)(?=^## )/m.exec(readme);
  const rest = readme
    .replace(section, "")
    .replace(/^# .*/, "## What Quorate is for")
    .replace(/^With Node 26, install[^]*?(?=^## )/m, "")
    // Leave out the README's instructions for running the examples, because `INSTALL` gives the site's own.
    .replace(/^To run either example, .*/m, "")
    .replace(
      /^`npm run tour .*/m,
      'You can also <a href="lab/index.html" target="_self">watch the protocols in the lab</a>.',
    )
    .replace(/, which `npm run docs` .*/, "")
    .replace(/^<img .*lab\.png.*/m, "");
  const events = await record(/^```.*\n([^]*?)^```/m.exec(example)[1]);
  return [
    `---\n${readFileSync("tools/site/home.yaml", "utf8")}lockRun: ${JSON.stringify(events)}\n---`,
    '<script setup>\nimport LockRun from "../../.vitepress/theme/lock-run.vue";\n</script>',
    '<div class="showcase">\n<div class="install">',
    INSTALL,
    '</div>\n<div class="example">',
    example,
    '</div>\n<LockRun :events="$frontmatter.lockRun" />\n</div>',
    explanation,
    rest,
  ].join("\n\n");
}

/**
 * Runs a program twice on each of three simulated hosts, with the real client and a real cluster, and returns what
 * happens to its lock. The simulator needs Node, so the run is recorded here and only played back in the browser.
 *
 * @returns Events in their order. An instance `asks` for the lock, `holds` it, `prints` a text, `releases` it, or
 * `crashes`.
 */
async function record(source) {
  const { code } = await transformWithEsbuild(source.replace(/^import .*/m, ""), "example.ts");
  const AsyncFunction = record.constructor;
  const program = new AsyncFunction("connect", "console", code);
  let events;
  await simulate({ seed: 1, faults: [] }, async ({ cluster, host }) => {
    events = [];
    const turns = () => events.filter(({ type }) => type === "holds");
    const hosts = INSTANCES.map((instance) =>
      host(instance, async () => {
        const note = (type, text) => events.push({ instance, type, text, atMs: Math.round(performance.now()) });
        const connect = () => observed(cluster.connect(), note, () => turns().length === CRASHING_TURN);
        for (let left = 2; left > 0; left--) await program(connect, { log: (text) => note("prints", text) });
      }),
    );
    while (turns().length < CRASHING_TURN) await new Promise((resolve) => setTimeout(resolve, 50));
    const { instance } = turns().at(-1);
    hosts.find(({ name }) => name === instance).crash();
    events.push({ instance, type: "crashes", atMs: Math.round(performance.now()) });
    await Promise.all(hosts.filter(({ name }) => name !== instance).map(({ done }) => done));
  });
  return events;
}

/** Wraps a client so that its locks are reported to `note`. A holder that `isDoomed` waits for its crash. */
function observed(client, note, isDoomed) {
  const lock = (name, work) => {
    note("asks", name);
    return client.lock(name, async (held) => {
      note("holds");
      await (isDoomed() ? new Promise(() => {}) : work(held));
      note("releases");
    });
  };
  return new Proxy(client, { get: (_, key) => (key === "lock" ? lock : client[key].bind(client)) });
}
