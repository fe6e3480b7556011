"""The Avro, JSON Schema and Protobuf serializers of confluent-kafka. README.md describes the requests."""

import json
import re
import sys

from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

HEADER = "__value_schema_id"
Field = descriptor_pb2.FieldDescriptorProto


def message_class(request):
    """Stands in for protoc, for files with one flat message. Other files come as a descriptor in JSON."""
    pool = descriptor_pool.DescriptorPool()
    if "descriptor" in request:
        pool.Add(json_format.ParseDict(request["descriptor"], descriptor_pb2.FileDescriptorProto()))
        return message_factory.GetMessageClass(pool.FindMessageTypeByName(request["message"]))
    for name, text in [*request.get("imports", {}).items(), ("main.proto", request["schema"])]:
        file = descriptor_pb2.FileDescriptorProto(name=name, syntax="proto3", package=re.search(r"package (\w+)", text)[1])
        file.dependency.extend(re.findall(r'import "(.*?)"', text))
        message = file.message_type.add(name=re.search(r"message (\w+)", text)[1])
        for kind, field, number in re.findall(r"([\w.]+) (\w+) = (\d+);", text):
            kind = {"type_name": kind} if "." in kind else {"type": Field.Type.Value(f"TYPE_{kind.upper()}")}
            message.field.add(name=field, number=int(number), label=Field.LABEL_OPTIONAL, **kind)
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(f"{file.package}.{message.name}"))


def write(client, request, context):
    settings, value = dict(request.get("settings", {})), request["value"]
    if request.get("in_header"):
        settings["schema.id.serializer"] = header_schema_id_serializer
    if request["format"] == "AVRO":
        serializer = AvroSerializer(client, request["schema"], conf=settings)
    elif request["format"] == "JSON":
        serializer = JSONSerializer(request["schema"], client, conf=settings)
    else:
        kind = message_class(request)
        serializer, value = ProtobufSerializer(kind, client, settings), json_format.ParseDict(value, kind())
    return {"bytes": list(serializer(value, context)), "header": list(dict(context.headers).get(HEADER, b""))}


def read(client, request, context):
    data = bytes(request["bytes"])
    if request.get("header"):
        context.headers.append((HEADER, bytes(request["header"])))
    if request["format"] == "AVRO":
        return {"value": AvroDeserializer(client, request["schema"])(data, context)}
    if request["format"] == "JSON":
        return {"value": JSONDeserializer(None, schema_registry_client=client)(data, context)}
    message = ProtobufDeserializer(message_class(request), schema_registry_client=client)(data, context)
    return {"value": json_format.MessageToDict(message)}


with SchemaRegistryClient({"url": sys.argv[1]}) as client:
    for line in sys.stdin:
        request = json.loads(line)
        # Otherwise the registry would see only the first request for a schema.
        client.clear_caches()
        context = SerializationContext(request["topic"], MessageField.VALUE, [])
        try:
            response = (read if "bytes" in request else write)(client, request, context)
        except Exception as error:
            response = {"error": f"{type(error).__name__}: {error}"}
        print(json.dumps(response), flush=True)
