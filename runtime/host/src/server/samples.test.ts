/** The messages that nodes exchange outside of their groups. */

import { testSamples } from "@quorate/testkit/samples";

import { probeCodec } from "./health/probes.ts";
import { announcementCodec } from "./members/announced-ports.ts";
import { answerCodec } from "./transport/handshake.ts";

testSamples("probes of a node", probeCodec);
testSamples("port announcements of a node", announcementCodec);
testSamples("answers to a handshake", answerCodec);
