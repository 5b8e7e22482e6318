/** tests/src/documents/stored-log.fixture.ts has the samples of whole logs, on a disk and in PostgreSQL. */

import { testSamples } from "@quorate/testkit/samples";

import { envelopeCodec } from "../log/table-peers.ts";
import { peerMessageCodec } from "../rooms/peer-link.ts";
import { commandCodec, resultCodec } from "./commands.ts";

testSamples("commands of documents", commandCodec);
testSamples("results of documents", resultCodec);
testSamples("messages between nodes with documents", peerMessageCodec);
testSamples("messages between instances with documents", envelopeCodec);
