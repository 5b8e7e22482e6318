/**
 * Reports ether transfers as logs among the contracts' own logs, as if ether were a token at a special address
 * (ERC-7528). Transfers in calls that fail are not reported.
 */

import type { EVMResult, InterpreterStep, Log, Message } from "@ethereumjs/evm";
import { type Address, bigIntToBytes, hexToBytes, setLengthLeft } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

const ETHER = hexToBytes(`0x${"ee".repeat(20)}`);
/** The topic of the event `Transfer(address,address,uint256)`. */
const TRANSFER = hexToBytes("0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef");
const SELFDESTRUCT = 0xff;
const ADDRESS_MASK = 2n ** 160n - 1n;

interface Frame {
  readonly message: Message;
  /**
   * If the contract self-destructs, the log that reports the transfer of its balance. SELFDESTRUCT ends the call, so
   * this log comes last.
   */
  end: Log | undefined;
}

export class TransferLogs {
  /** The last transaction's logs: the transfer logs together with those that its contracts emitted. */
  logs: readonly Log[] = [];
  private readonly frames: Frame[] = [];
  private readonly transfers = new Set<Log>();

  constructor({ evm }: VM) {
    evm.events?.on("beforeMessage", (message) => void this.frames.push({ message, end: undefined }));
    evm.events?.on("step", (step, resolve) => void this.onStep(step).finally(resolve));
    evm.events?.on("afterMessage", (result) => this.onEnd(result));
  }

  private async onStep({ opcode, stack, address, stateManager }: InterpreterStep): Promise<void> {
    const frame = this.frames.at(-1);
    if (opcode.code !== SELFDESTRUCT || frame === undefined) return;
    const { balance = 0n } = (await stateManager.getAccount(address)) ?? {};
    const beneficiary = bigIntToBytes((stack.at(-1) ?? 0n) & ADDRESS_MASK);
    if (balance > 0n) frame.end = this.transfer(address.bytes, beneficiary, balance);
  }

  /**
   * Adds a finished call's transfer logs to its result. The EVM then does the rest: it appends a call's logs to its
   * caller's, and drops those of failed calls.
   */
  private onEnd({ execResult, createdAddress }: EVMResult): void {
    const { message, end } = this.frames.pop()!;
    if (execResult.exceptionError === undefined) {
      const logs = [...(execResult.logs ?? [])];
      const to: Address | undefined = message.to ?? createdAddress;
      if (message.value > 0n && !message.delegatecall && to !== undefined) {
        logs.unshift(this.transfer(message.caller.bytes, to.bytes, message.value));
      }
      if (end !== undefined) logs.push(end);
      execResult.logs = logs;
    }
    if (this.frames.length > 0) return;
    this.logs = execResult.logs ?? [];
    // Remove the transfer logs again, because the receipt must contain only the contracts' own logs.
    execResult.logs = this.logs.filter((log) => !this.transfers.has(log));
    this.transfers.clear();
  }

  private transfer(from: Uint8Array, to: Uint8Array, value: bigint): Log {
    const topics = [TRANSFER, setLengthLeft(from, 32), setLengthLeft(to, 32)];
    const log: Log = [ETHER, topics, setLengthLeft(bigIntToBytes(value), 32)];
    this.transfers.add(log);
    return log;
  }
}
