#!/bin/sh
# Software:  node-sagas 0.0.6 (npm)
# Expected:  When a step of a saga fails, the steps before it are compensated, in reverse order: the definition by
#            Garcia-Molina and Salem, and in the article that the README refers to.
# Seen:      The step that failed is compensated as well. And when one compensation fails, those of earlier steps are
#            not carried out.
# Hurts:     A payment that was declined is refunded. If the refund is refused, the order and the stock stay reserved.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund node-sagas@0.0.6

cat >try.cjs <<'END'
const { SagaBuilder } = require("node-sagas");

async function order(refund) {
  const log = [];
  const builder = new SagaBuilder();
  builder
    .step("stock")
    .invoke(() => log.push("reserve stock"))
    .withCompensation(() => log.push("release stock"))
    .step("payment")
    .invoke(() => {
      throw new Error("card declined");
    })
    .withCompensation(() => {
      log.push("refund");
      refund();
    });
  await builder.build().execute({}).catch((error) => log.push(error.constructor.name));
  return log;
}
async function run() {
  const first = await order(() => {});
  const second = await order(() => {
    throw new Error("nothing to refund");
  });
  console.log("declined card:                  ", first);
  console.log("declined card, refund refused:  ", second);
  process.exit(first.includes("refund") && !second.includes("release stock") ? 0 : 1);
}
run();
END
node try.cjs
