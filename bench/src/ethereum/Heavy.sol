// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

interface Token {
    function balanceOf(address holder) external view returns (uint256);
}

/// Work that is slow for its gas. ethereum-slow.bench.ts has the bytecode, by solc 0.8.30 with the optimizer.
contract Heavy {
    uint256 total;

    function read(Token token, uint256 times) external {
        uint256 sum;
        for (uint256 i; i < times; i++) sum += token.balanceOf(msg.sender);
        total = sum;
    }

    /// Checks a passkey's signature with the precompiled contract P256VERIFY (EIP-7951).
    function verify(bytes calldata input, uint256 times) external {
        for (uint256 i; i < times; i++) {
            (, bytes memory answer) = address(0x100).staticcall(input);
            require(answer.length == 32);
        }
        total = times;
    }
}
