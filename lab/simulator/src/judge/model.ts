/**
 * The model against which a history is checked: a sequential specification, and properties of its operations that speed
 * up the search.
 *
 * An operation includes its recorded result, and {@link Model.apply} rejects the operation if the specification would
 * give another result. An operation with an unknown result is rejected if it would change nothing, because it then
 * makes no difference.
 */

/** A sequential specification. States are immutable. */
export interface Model<State, Op> {
  /** The model's name, for use in messages. */
  readonly name: string;
  readonly initial: State;
  /** The name of the initial state, if the model gives names to its states. See {@link Traits.needs}. */
  readonly origin?: string;
  /** Returns the state after an operation, or undefined if the result is impossible. */
  apply(state: State, op: Op): State | undefined;
  /** A 32-bit hash, equal for equal states. Must be fast, since it is computed for every state. */
  hash(state: State): number;
  equal(a: State, b: State): boolean;
  traits(op: Op): Traits;
  /**
   * An optional hint that speeds up the search. Returns whether `op` could still give its recorded result if only
   * {@link Traits.grows growing} operations, such as appends, were applied to `state`. A wrong `true` only costs time,
   * but `false` must be certain.
   */
  reaches?(state: State, op: Op): boolean;
  /**
   * If `op` always leads to the same state, as a put does, returns that state. The search passes the result to {@link
   * reaches}.
   */
  leaves?(op: Op): State | undefined;
}

/**
 * Properties of an operation and its result that let the search skip work. You may omit the optional ones, which only
 * makes the search slower.
 */
export interface Traits {
  /**
   * A name for what the operation does. Two operations may share a name only if they behave alike in every state: both
   * lead to the same next state, or both are rejected.
   */
  readonly effect: string;
  /** Whether the operation never changes the state. */
  readonly readOnly: boolean;
  /**
   * Set this if the operation is possible in only one state, and give that state's unique name. Set it to null for a
   * blind write, which is possible in every state and always produces the same state.
   */
  readonly needs?: string | null;
  /**
   * If the operation is possible in every state but one, the name of that state. Only a `readOnly` operation may set
   * this.
   */
  readonly avoids?: string;
  /** The name of the state that the operation leaves behind. */
  readonly leaves?: string;
  /**
   * Whether the operation grows the state, as an append does; see {@link Model.reaches}. Unless such an operation
   * `needs` a particular state, all states must accept it.
   */
  readonly grows?: boolean;
}

/**
 * An operation with the times of its call and its return. The interval is closed, so operations with equal times
 * overlap.
 */
export interface Call<Op> {
  readonly op: Op;
  /** Time before the request was sent, from any integer clock that all calls share. */
  readonly call: number;
  /**
   * Time after the response was received. If it is omitted, the operation may take effect at any time after `call`, or
   * never.
   */
  readonly ret?: number | undefined;
}
