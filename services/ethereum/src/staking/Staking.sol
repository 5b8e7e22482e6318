// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

/// The stakes of the validators. It is in the first block of each chain by proof of stake; contract.ts has its bytecode, by solc 0.8.39
/// with the optimizer. Nodes read the stakes from the events. An account that the validators have admitted gets a voting power
/// of one for each whole ether; the consensus engine gives none to other accounts.
contract Staking {
    /// The system address, which calls `slash` at the start of a block.
    address private constant SYSTEM = 0xffffFFFfFFffffffffffffffFfFFFfffFFFfFFfE;
    uint256 private constant LEAST_STAKE = 1_000 ether;
    /// The limit keeps the total voting power within the 53 bits that nodes compute it with.
    uint256 private constant MOST_STAKE = 1_000_000_000_000 ether;
    /// A stake stays locked after an exit, so that a last double vote can still cost it. The lock counts time instead of
    /// blocks, because an idle chain has few blocks.
    uint256 private constant LOCKED_TIME = 28 hours;

    /// All accounts that have a stake.
    address[] public holders;
    mapping(address => uint256) public stakeOf;
    /// The Unix time from which a validator that has exited can withdraw its stake. 0: it has not exited. The maximum: it was punished.
    mapping(address => uint256) public releasedAt;
    /// Each holder's index in `holders`. Anybody can lengthen that list, so removing a holder must not search it.
    mapping(address => uint256) private indexOf;

    event Power(address indexed validator, uint256 power);

    /// Adds to the stake of the sender. Any deposit, even of 0, also reinstates a jailed validator.
    function deposit() external payable {
        require(releasedAt[msg.sender] == 0, "this validator has exited or was punished");
        if (stakeOf[msg.sender] == 0) {
            indexOf[msg.sender] = holders.length;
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
        releasedAt[msg.sender] = block.timestamp + LOCKED_TIME;
        emit Power(msg.sender, 0);
    }

    /// Pays out the stake of a validator that has exited.
    function withdraw() external {
        uint256 stake = stakeOf[msg.sender];
        uint256 time = releasedAt[msg.sender];
        require(stake != 0 && time != 0, "this validator has not exited");
        require(block.timestamp >= time, "the stake is still locked");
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
        address last = holders[holders.length - 1];
        holders[indexOf[validator]] = last;
        indexOf[last] = indexOf[validator];
        holders.pop();
    }
}
