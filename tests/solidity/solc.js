#!/usr/bin/env node
// The two commands of solc that Foundry uses, with the compiler from npm. Foundry sends the text of all sources.

import { text } from "node:stream/consumers";

import solc from "solc";

if (process.argv.includes("--version")) console.log(`Version: ${solc.version().split(".Emscripten")[0]}`);
else console.log(solc.compile(await text(process.stdin)));
