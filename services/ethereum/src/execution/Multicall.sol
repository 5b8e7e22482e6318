// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

/// Several calls in one, with the interface of Multicall3. multicall.ts has its bytecode.
contract Multicall {
    struct Call { address target; bytes data; }
    struct Call3 { address target; bool mayFail; bytes data; }
    struct Call3Value { address target; bool mayFail; uint256 value; bytes data; }
    struct Result { bool success; bytes output; }

    function aggregate3(Call3[] calldata calls) external payable returns (Result[] memory results) {
        results = new Result[](calls.length);
        for (uint256 i; i < calls.length; i++) {
            Call3 calldata each = calls[i];
            results[i] = run(each.target, 0, each.data, each.mayFail);
        }
    }

    function aggregate3Value(Call3Value[] calldata calls) external payable returns (Result[] memory results) {
        results = new Result[](calls.length);
        uint256 total;
        for (uint256 i; i < calls.length; i++) {
            Call3Value calldata each = calls[i];
            total += each.value;
            results[i] = run(each.target, each.value, each.data, each.mayFail);
        }
        require(total == msg.value, "Multicall3: value mismatch");
    }

    function tryAggregate(bool mustSucceed, Call[] calldata calls) public payable returns (Result[] memory results) {
        results = new Result[](calls.length);
        for (uint256 i; i < calls.length; i++) results[i] = run(calls[i].target, 0, calls[i].data, !mustSucceed);
    }

    function aggregate(Call[] calldata calls) external payable returns (uint256, bytes[] memory) {
        Result[] memory results = tryAggregate(true, calls);
        bytes[] memory outputs = new bytes[](calls.length);
        for (uint256 i; i < calls.length; i++) outputs[i] = results[i].output;
        return (block.number, outputs);
    }

    /// The hash of the current block is not known yet, so it is zero.
    function tryBlockAndAggregate(bool mustSucceed, Call[] calldata calls) public payable returns (uint256, bytes32, Result[] memory) {
        return (block.number, 0, tryAggregate(mustSucceed, calls));
    }

    function blockAndAggregate(Call[] calldata calls) external payable returns (uint256, bytes32, Result[] memory) {
        return tryBlockAndAggregate(true, calls);
    }

    function getBasefee() external view returns (uint256) { return block.basefee; }
    function getBlockHash(uint256 number) external view returns (bytes32) { return blockhash(number); }
    function getBlockNumber() external view returns (uint256) { return block.number; }
    function getChainId() external view returns (uint256) { return block.chainid; }
    function getCurrentBlockCoinbase() external view returns (address) { return block.coinbase; }
    function getCurrentBlockDifficulty() external view returns (uint256) { return block.prevrandao; }
    function getCurrentBlockGasLimit() external view returns (uint256) { return block.gaslimit; }
    function getCurrentBlockTimestamp() external view returns (uint256) { return block.timestamp; }
    function getEthBalance(address account) external view returns (uint256) { return account.balance; }
    function getLastBlockHash() external view returns (bytes32) { unchecked { return blockhash(block.number - 1); } }

    function run(address target, uint256 value, bytes calldata data, bool mayFail) private returns (Result memory result) {
        (result.success, result.output) = target.call{value: value}(data);
        require(result.success || mayFail, "Multicall3: call failed");
    }
}
