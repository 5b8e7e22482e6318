/** Simulates Byzantine members. Their messages are replaced by arbitrary ones that still pass the decoder. */

import {
  type Codec,
  decode,
  encode,
  InvariantViolation,
  MalformedInput,
  type NodeId,
  type Random,
} from "@quorate/kernel";

import { Distortion } from "./distortion.ts";

export class HostileMembers {
  private readonly codec: Codec<unknown> | undefined;
  private readonly random: Random;
  private readonly distortion: Distortion;
  private readonly members: Set<NodeId> = new Set();

  /** @param codec - The codec of the protocol's messages. Without one, no member can be hostile. */
  constructor(random: Random, codec: Codec<unknown> | undefined) {
    this.codec = codec;
    this.random = random;
    this.distortion = new Distortion(random);
  }

  add(node: NodeId): void {
    if (this.codec !== undefined) this.members.add(node);
  }

  get exist(): boolean {
    return this.members.size > 0;
  }

  /**
   * Returns the message to deliver. A Byzantine sender's message is often replaced by a distorted one, built from
   * values in earlier messages of any node.
   */
  replace(from: NodeId, message: unknown): unknown {
    this.distortion.observe(message);
    const isHonest = !this.members.has(from) || this.random.chance(1, 3);
    return isHonest ? message : (this.received(this.distortion.next(message)) ?? message);
  }

  /** Encodes and decodes a message, as the network would. Returns `undefined` if the codec rejects it. */
  private received(message: unknown): unknown {
    if (this.codec === undefined) return undefined;
    try {
      return decode(this.codec, encode(this.codec, message));
    } catch (error) {
      if (error instanceof MalformedInput || error instanceof InvariantViolation) return undefined;
      throw error;
    }
  }

  /**
   * Returns whether the simulator should ignore an error that a node threw. It ignores all errors of Byzantine nodes.
   * If there are any such nodes, it also ignores `MalformedInput` on correct nodes, because even a correct sender may
   * have been misled into sending a bad message.
   */
  excuses(node: NodeId, error: unknown): boolean {
    return this.members.has(node) || (this.exist && error instanceof MalformedInput);
  }
}
