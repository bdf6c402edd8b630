"""Shapes of operations that the generator must understand, whether or not the API has them today."""

import unittest

from generator.api import Api

EVENT = {"$ref": "#/components/schemas/Event"}
PAGE = {"type": "object", "properties": {"data": {"type": "array", "items": EVENT}, "has_more": {}, "next_cursor": {}}}
CURSOR = {"name": "cursor", "in": "query", "schema": {"type": "string"}}
LAST_EVENT_ID = {"name": "Last-Event-ID", "in": "header"}
TEXT = {"type": "string"}


def operation(name, content, *parameters):
    content = {media: {"schema": schema} for media, schema in content.items()}
    return {"operationId": name, "parameters": parameters, "responses": {"200": {"content": content}}}


def methods(**operations):
    """The keys are HTTP verbs."""
    api = Api({"components": {"schemas": {"Event": {"type": "object"}}}, "paths": {"/v1/feed": operations}})
    return [(method.name, method.kind, method.safety, method.results, method.resumes) for method in api.methods]


class GeneratorTest(unittest.TestCase):
    def test_a_list_that_can_stream_gets_three_methods(self):
        feed = operation("list_feed", {"application/json": PAGE, "text/event-stream": TEXT}, CURSOR, LAST_EVENT_ID)
        expected = [
            ("list_feed", "json", "read", ("ListFeedResponse",), False),
            ("iter_feed", "rows", "read", ("Event",), False),
            ("stream_feed", "stream", "read", ("Event",), True),
        ]
        self.assertEqual(methods(get=feed), expected)

    def test_an_operation_that_only_streams_keeps_its_name(self):
        typed = operation("watch", {"text/event-stream": EVENT}, LAST_EVENT_ID)
        self.assertEqual(methods(get=typed), [("watch", "stream", "read", ("Event",), True)])
        untyped = operation("drain", {"text/event-stream": TEXT})
        self.assertEqual(methods(post=untyped), [("drain", "stream", "unkeyed", (), False)])

    def test_a_derived_name_yields_to_an_operation(self):
        feed = operation("list_feed", {"application/json": PAGE}, CURSOR)
        names = [method[0] for method in methods(get=feed, delete=operation("iter_feed", {}))]
        self.assertEqual(names, ["iter_feed", "list_feed", "iter_feed_all"])
