#!/bin/sh
# Software:  google-protobuf 4.0.3, @bufbuild/protobuf 2.17.0 (npm), protobuf for Python 3.21.12 (Debian 12)
# Expected:  A node with an older schema reads a message and writes it again: fields that it does not know are kept.
#            The proto3 language guide says so for parsing and serialization since version 3.5.
# Seen:      Google's own JavaScript library drops them. Google's Python library and @bufbuild/protobuf keep them.
# Hurts:     During a rolling upgrade each old node in Node that passes a message on, or updates a stored one, deletes
#            what newer nodes have written.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund google-protobuf@4.0.3 @bufbuild/protobuf@2.17.0
apt-get download -qq -o APT::Sandbox::User=root 'python3-protobuf=3.21.12*'
dpkg -x python3-protobuf*.deb .

# A Timestamp of a later schema: seconds = 5, nanos = 7, and a new field 3 = "utc".
message=080510071a03757463

cat >try.mjs <<'END'
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { TimestampSchema } from "@bufbuild/protobuf/wkt";
import google from "google-protobuf/google/protobuf/timestamp_pb.js";

const bytes = Buffer.from(process.argv[2], "hex");
const hex = (data) => Buffer.from(data).toString("hex");
console.log("google-protobuf    ", hex(google.Timestamp.deserializeBinary(bytes).serializeBinary()));
console.log("@bufbuild/protobuf ", hex(toBinary(TimestampSchema, fromBinary(TimestampSchema, bytes))));
END
cat >try.py <<'END'
import sys
from google.protobuf.timestamp_pb2 import Timestamp
message = Timestamp.FromString(bytes.fromhex(sys.argv[1]))
print("protobuf for Python", message.SerializeToString().hex())
END

echo "message             $message"
node try.mjs "$message" | tee written
PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION=python PYTHONPATH=usr/lib/python3/dist-packages \
  python3 try.py "$message" | tee -a written
test "$(grep -c "$message" written)" = 2 && grep -q 'google-protobuf *08051007$' written
