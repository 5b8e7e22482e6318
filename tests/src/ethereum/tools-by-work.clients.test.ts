import { testTools } from "./tools-test.ts";

testTools("proof-of-work");
