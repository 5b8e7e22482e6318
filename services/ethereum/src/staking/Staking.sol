// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

/// The stakes of the validators. It is in the first block of each chain by proof of stake; contract.ts has its bytecode, by solc 0.8.39
/// with the optimizer. Each validator has a voting power of one for each whole ether. Nodes read the powers from the events.
contract Staking {
    /// The system address, which calls `slash` at the start of a block.
    address private constant SYSTEM = 0xffffFFFfFFffffffffffffffFfFFFfffFFFfFFfE;
    uint256 private constant LEAST_STAKE = 1_000 ether;
    /// The limits keep the total voting power within the 53 bits that nodes compute it with.
    uint256 private constant MOST_STAKE = 1_000_000_000_000 ether;
    uint256 private constant MOST_VALIDATORS = 100;
    /// A stake stays locked after an exit for longer than a double vote can still be punished.
    uint256 private constant LOCKED_BLOCKS = 100_001;

    /// All accounts that have a stake.
    address[] public holders;
    mapping(address => uint256) public stakeOf;
    /// The height from which a validator that has exited can withdraw its stake. 0: it has not exited. The maximum: it was punished.
    mapping(address => uint256) public releasedAt;

    event Power(address indexed validator, uint256 power);

    /// Adds to the stake of the sender, which becomes a validator. Any deposit, even of 0, also reinstates a jailed validator.
    function deposit() external payable {
        require(releasedAt[msg.sender] == 0, "this validator has exited or was punished");
        if (stakeOf[msg.sender] == 0) {
            require(holders.length < MOST_VALIDATORS, "there are 100 validators");
            holders.push(msg.sender);
        }
        uint256 stake = stakeOf[msg.sender] + msg.value;
        require(stake >= LEAST_STAKE, "a stake has at least 1000 ether");
        require(stake <= MOST_STAKE, "the stake is too high");
        stakeOf[msg.sender] = stake;
        emit Power(msg.sender, stake / 1 ether);
    }

    /// Ends the sender's work as a validator. Its stake stays locked for a time.
    function exit() external {
        require(stakeOf[msg.sender] != 0 && releasedAt[msg.sender] == 0, "this is no validator");
        releasedAt[msg.sender] = block.number + LOCKED_BLOCKS;
        emit Power(msg.sender, 0);
    }

    /// Pays out the stake of a validator that has exited.
    function withdraw() external {
        uint256 stake = stakeOf[msg.sender];
        uint256 height = releasedAt[msg.sender];
        require(stake != 0 && height != 0, "this validator has not exited");
        require(block.number >= height, "the stake is still locked");
        remove(msg.sender);
        releasedAt[msg.sender] = 0;
        (bool isPaid, ) = msg.sender.call{value: stake}("");
        require(isPaid, "the sender does not accept ether");
    }

    /// Burns the stake of a validator that has voted twice.
    function slash(address validator) external {
        require(msg.sender == SYSTEM, "only evidence in a block punishes a validator");
        releasedAt[validator] = type(uint256).max;
        if (stakeOf[validator] != 0) remove(validator);
    }

    function remove(address validator) private {
        stakeOf[validator] = 0;
        uint256 last = holders.length - 1;
        for (uint256 i = 0; i < last; i++) {
            if (holders[i] == validator) {
                holders[i] = holders[last];
                break;
            }
        }
        holders.pop();
    }
}
