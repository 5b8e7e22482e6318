/** Compares the commands and headers of `open` with their stored samples. */

import { testSamples } from "@quorate/testkit/samples";

import { contentsCodec } from "./backup-format.ts";
import { commandCodec, headerCodec } from "./snapshots.ts";

testSamples("commands of open", commandCodec);
testSamples("snapshot headers of open", headerCodec);
testSamples("backup headers of open", contentsCodec);
