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
   * Returns whether operations that {@link Traits.grows grow} the state, such as appends, can still lead from `state`
   * to a state in which `op` has its recorded result. A wrong `true` only costs time, but `false` must be certain.
   */
  reaches?(state: State, op: Op): boolean;
  /**
   * Returns the state after an operation, if that does not depend on the previous state. The search passes it to {@link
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
   * Names the operation's effect. Two operations may have the same name only if, in every state, they lead to the same
   * next state or are both rejected.
   */
  readonly effect: string;
  /** Whether the operation never changes the state. */
  readonly readOnly: boolean;
  /**
   * The name of the only state that accepts the operation. Null means a blind write: all states accept it, and the next
   * state is always the same. Each state must have a unique name.
   */
  readonly needs?: string | null;
  /** The name of the only state that rejects the operation. It may only be set together with `readOnly`. */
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
