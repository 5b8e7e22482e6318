#!/bin/sh
# Software:  changesets 1.0.2 (npm), operational transformation of text
# Expected:  The inverse of a changeset restores the text that the changeset was applied to, and `merge` combines two
#            consecutive changesets into one (README).
# Seen:      "ABC " is typed before "one two", and then "ABC one " is deleted. The merged changeset gives "two", but its
#            inverse gives "ABC two" instead of "one two". Inverting the two changesets separately restores the text.
# Hurts:     An editor that merges keystrokes into one undo step restores wrong text, and the original is lost.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund changesets@1.0.2

cat >try.cjs <<'END'
const { Changeset } = require("changesets");

const original = "one two";
const typing = () => Changeset.create().insert("ABC ").retain(7).end();
const deletion = () => Changeset.create().delete("ABC one ").retain(3).end();

const merged = typing().merge(deletion());
const edited = merged.apply(original);
const undoneSeparately = typing().invert().apply(deletion().invert().apply(edited));
const undoneMerged = merged.invert().apply(edited);
console.log({ original, edited, undoneSeparately, undoneMerged });
process.exit(edited === "two" && undoneSeparately === original && undoneMerged === "ABC two" ? 0 : 1);
END
timeout 60 node try.cjs
