/** The formats in a cell's log and snapshots. `tests/data` also has whole data directories and a backup. */

import { testSamples } from "@quorate/testkit/samples";

import { commandCodec } from "./commands.ts";
import { handleCodec, nodeCodec, sessionCodec } from "./records.ts";
import { resultCodec } from "./results.ts";

testSamples("commands of Chubby", commandCodec);
testSamples("results of Chubby", resultCodec);
testSamples("files of Chubby", nodeCodec);
testSamples("sessions of Chubby", sessionCodec);
testSamples("handles of Chubby", handleCodec);
