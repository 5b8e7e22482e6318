/**
 * Generates TypeScript from the .proto files, with `buf` and `protoc-gen-es`. With `--check`, fails if a generated file
 * is outdated.
 *
 *     npm run peers -- buf && node tools/protobuf.mjs
 *
 * The generated files are committed, so that building needs neither program: together they are a download of 100 MB.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { peerFile } from "@quorate/testkit/peers/installed";

/** Each folder of schemas, and the folder of the code that is generated from it. */
const FOLDERS = [
  ["runtime/grpc/proto", "runtime/grpc/src/generated"],
  ["services/etcd/proto", "services/etcd/src/wire/generated"],
];

const programOf = (name) => peerFile("buf", `node_modules/.bin/${name}`);
const run = (program, ...args) => execFileSync(program, args, { cwd: `${import.meta.dirname}/..`, stdio: "inherit" });

function generate(schemas, out) {
  const opt = ["target=ts", "import_extension=ts", "erasable_syntax=true"];
  const template = { version: "v2", clean: true, plugins: [{ local: programOf("protoc-gen-es"), out, opt }] };
  run(programOf("buf"), "generate", schemas, "--template", JSON.stringify(template));
}

for (const [schemas, generated] of FOLDERS) {
  if (!process.argv.includes("--check")) {
    generate(schemas, generated);
    continue;
  }
  const fresh = mkdtempSync(path.join(tmpdir(), "quorate-protobuf-"));
  try {
    generate(schemas, fresh);
    run("diff", "--recursive", "--brief", generated, fresh);
  } finally {
    rmSync(fresh, { recursive: true });
  }
}
