import { testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

// These runs need not reach the situations of consensus and of long connections, which they do not use.
const marks = subject.marks.filter(({ name }) => name !== "reset" && name !== "restored");

testService({ ...subject, marks }, 20);
