#!/bin/sh
# Software:  y-leveldb 0.2.0, yjs 13.6.33 (npm)
# Expected:  The promise of `storeUpdate` resolves when the update is in the database and rejects when it cannot be
#            written: that is what promises are for, and the README mentions no exception.
# Seen:      A second process opens the same folder, which LevelDB locks. Its `storeUpdate` resolves (with null), and
#            nothing is stored. Errors of any kind end in a warning on the console.
# Hurts:     During a rolling restart the new server confirms all edits and loses them; with a full disk likewise.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund y-leveldb@0.2.0 yjs@13.6.33

cat >server.mjs <<'END'
import { LeveldbPersistence } from "y-leveldb";
import * as Y from "yjs";

const [folder, text] = process.argv.slice(2);
const database = new LeveldbPersistence(folder);
const edit = new Y.Doc();
edit.getText("t").insert(0, text);
const stored = database.storeUpdate("page", Y.encodeStateAsUpdate(edit));
console.log(await stored.then((value) => `resolved with ${value}`, (error) => `rejected: ${error.message}`));
if (text !== "old") process.exit();
// The first server goes on until its input ends, then shows what is in the database.
for await (const _ of process.stdin);
console.log("stored:", (await database.getYDoc("page")).getText("t").toString());
END

mkfifo input
node server.mjs database old <input >old.log &
exec 3>input
while ! grep -q resolved old.log; do sleep 0.2; done
node server.mjs database new >new.log 2>warnings
exec 3>&-
wait
echo "first server:  $(cat old.log | tr '\n' ' ')"
echo "second server: $(cat new.log)"
grep -q 'resolved with null' new.log && grep -q 'stored: old' old.log
