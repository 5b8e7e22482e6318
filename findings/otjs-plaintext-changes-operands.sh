#!/bin/sh
# Software:  @otjs/plaintext 0.2.1 (npm), operational transformation of text
# Expected:  Applying A and then B gives the same text as applying their composition, and applying A and then the
#            transformed B gives the same text as the other order (comments on `compose` and `transform`).
# Seen:      A inserts "one two", and B deletes "one ". After `A.compose(B)`, A inserts only "two", and B cannot be
#            applied to that. After `transform`, an operation that deleted "one " is rejected on its own base text.
#            With `clone()` on both operands, the equations hold.
# Cause:     Both methods shorten the components of their operands in place while they iterate over them.
# Hurts:     Operations in a history or an undo stack change when they are composed or transformed. A replay of the
#            history then gives other text, or fails.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @otjs/plaintext@0.2.1

cat >try.cjs <<'END'
const { PlainTextOperation } = require("@otjs/plaintext");

const operation = () => new PlainTextOperation();
function applyAll(text, ...operations) {
  try {
    return operations.reduce((current, next) => next.apply(current), text);
  } catch {
    return "rejected";
  }
}
function observe(operand) {
  const [typing, deletion] = [operation().insert("one two"), operation().delete(4).retain(3)];
  operand(typing).compose(operand(deletion));
  const [a, b] = [operation().delete(4).retain(3), operation().retain(1).insert("-").retain(6)];
  const [, transformedB] = operand(a).transform(operand(b));
  return {
    typed: applyAll("", typing),
    typedAndDeleted: applyAll("", typing, deletion),
    aAlone: applyAll("one two", a),
    aThenB: applyAll("one two", a, transformedB),
  };
}
const seen = observe((original) => original);
const control = observe((original) => original.clone());
console.log({ seen, control });
const is = (result, values) => Object.values(result).join() === values;
process.exit(is(seen, "two,rejected,rejected,rejected") && is(control, "one two,two,two,-two") ? 0 : 1);
END
timeout 60 node try.cjs
