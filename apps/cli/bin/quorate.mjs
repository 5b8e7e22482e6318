#!/usr/bin/env node
// In a clone, `npx quorate` runs this file. npm cannot link the command of the build, which does not exist yet when it
// installs.
await import("../../../package/build/quorate.js");
