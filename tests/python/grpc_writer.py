"""Sends puts with gRPC's Python library, without any retries of its own.

Arguments: the members' addresses, separated by commas, and the load-balancing policy.
For each line of input, it sends 40 equal puts from 4 threads, and prints a JSON list of the errors.
"""

import json
import sys
from concurrent.futures import ThreadPoolExecutor

import grpc

addresses, policy = sys.argv[1:]
channel = grpc.insecure_channel(f"ipv4:{addresses}", [("grpc.lb_policy_name", policy)])
call = channel.unary_unary("/etcdserverpb.KV/Put")
# A PutRequest with the key "k".
REQUEST = b"\x0a\x01k"


def put(_):
    try:
        call(REQUEST, timeout=30)
    except grpc.RpcError as error:
        return error.details()


with ThreadPoolExecutor(4) as threads:
    for line in sys.stdin:
        print(line.strip(), json.dumps([error for error in threads.map(put, range(40)) if error]), flush=True)
