import { testChain } from "./chain-test.ts";

testChain("proof-of-authority", 3);
