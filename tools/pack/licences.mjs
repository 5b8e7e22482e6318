/** The licences of the packages that a bundle contains. */
import { readdirSync, readFileSync } from "node:fs";

/**
 * @param inputs - The source files of the bundle, as esbuild names them.
 * @throws if a package declares no licence.
 */
export function licences(inputs) {
  const packages = inputs.flatMap(
    (file) => /^[^:]*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? [],
  );
  const notices = new Set([...new Set(packages)].map(noticeOf));
  return [...notices].toSorted((a, b) => a.localeCompare(b)).join(`\n${"-".repeat(80)}\n\n`);
}

function noticeOf(directory) {
  const read = (file) => readFileSync(`${directory}/${file}`, "utf8").trim();
  const { name, version, license } = JSON.parse(read("package.json"));
  const texts = readdirSync(directory)
    .filter((file) => /^(licen[cs]e|notice|copying)/i.test(file))
    .map(read);
  if (license === undefined && texts.length === 0) throw new Error(`${name} has no licence`);
  return `${[`${name} ${version}: ${license ?? "see below"}`, ...texts].join("\n\n")}\n`;
}
