/** tests/src/documents/stored-log.fixture.ts has the samples of whole logs, on a disk and in PostgreSQL. */

import { testSamples } from "@quorate/testkit/samples";

import { envelopeCodec } from "../log/table-peers.ts";
import { presenceCodec } from "../rooms/presence-link.ts";
import { commandCodec, resultCodec } from "./commands.ts";

testSamples("commands of documents", commandCodec);
testSamples("results of documents", resultCodec);
testSamples("messages between nodes with documents", presenceCodec);
testSamples("messages between instances with documents", envelopeCodec);
