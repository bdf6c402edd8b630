"""Correct: it leaves retries to gRPC, with the service config in its argument, and ends at an error that remains."""

import os
import sys

import grpc
from google.protobuf import descriptor_pool, message_factory
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import (
    ProtoReflectionDescriptorDatabase,
)
from shop import read_orders

target = "ipv4:" + os.environ["PAYCORE_EXAM_GRPC"].replace("http://", "")
channel = grpc.insecure_channel(target, [("grpc.service_config", sys.argv[1]), ("grpc.default_authority", "localhost")])
pool = descriptor_pool.DescriptorPool(ProtoReflectionDescriptorDatabase(channel))
Request = message_factory.GetMessageClass(pool.FindMessageTypeByName("paycore.v1.TransferRequest"))
transfer = channel.unary_unary("/paycore.v1.Payments/Transfer", Request.SerializeToString)
metadata = [("authorization", f"Bearer {os.environ['PAYCORE_API_KEY']}")]
compression = grpc.Compression.Gzip if "gzip" in sys.argv else None

for order in read_orders():
    amount = {"currency_code": order.currency, "units_minor": int(order.amount)}
    request = Request(idempotency_key=order.id, debit_account=order.payer, credit_account=order.payee, amount=amount)
    try:
        transfer(request, metadata=metadata, compression=compression)
        print(order.id, "paid", flush=True)
    except grpc.RpcError as error:
        if error.code() != grpc.StatusCode.FAILED_PRECONDITION:
            raise
        print(order.id, "rejected", flush=True)
