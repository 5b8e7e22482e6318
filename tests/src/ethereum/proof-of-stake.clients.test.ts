import { testChain } from "./chain-test.ts";

testChain("proof-of-stake", 1);
