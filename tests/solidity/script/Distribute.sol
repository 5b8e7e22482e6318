// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Token} from "../src/Token.sol";

interface Cheats {
    function startBroadcast() external;
}

/// Deploys a token by CREATE2 and one by CREATE, and sends n of the latter to the address n, for n from 1,001 to 1,020.
contract Distribute {
    function run() external returns (Token salted, Token token) {
        Cheats(address(uint160(uint256(keccak256("hevm cheat code"))))).startBroadcast();
        salted = new Token{salt: "salt"}(7);
        token = new Token(1_000_000);
        for (uint160 n = 1001; n <= 1020; n++) token.transfer(address(n), n);
    }
}
