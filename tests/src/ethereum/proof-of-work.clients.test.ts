import { testChain } from "./chain-test.ts";

testChain("proof-of-work", 6);
