"""A client, and with an address also a server. peers.ts describes its input and output."""
import functools
import sys
from concurrent.futures import ThreadPoolExecutor

import grpc
import grpc.experimental


@functools.cache
def channel(target):
    fallback = grpc.experimental.insecure_channel_credentials()
    return grpc.secure_channel(target, grpc.xds_channel_credentials(fallback))


def call(target, method):
    try:
        return channel(target).unary_unary(method)(b"", timeout=10)[2:].decode()
    except grpc.RpcError as error:
        print(error.details(), file=sys.stderr)
        return str(error.code().value[0])


if len(sys.argv) > 1:
    answer = grpc.unary_unary_rpc_method_handler(lambda request, context: b"\x0a\x06python")
    service = grpc.method_handlers_generic_handler("shop.Shop", {"Name": answer, "Admin": answer})
    server = grpc.server(ThreadPoolExecutor(2), [service], xds=True)
    server.add_secure_port(sys.argv[1], grpc.xds_server_credentials(grpc.insecure_server_credentials()))
    server.start()

for line in sys.stdin:
    target, method, count = line.split()
    print(*(call(target, method) for _ in range(int(count))), flush=True)
