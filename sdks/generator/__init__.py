"""Generates the SDKs' types, methods and error classes from the gateway's OpenAPI document and error catalogue.

`datamodel-code-generator` and `openapi-typescript` write the types. The methods are written here: each only names its
route and hands it to the SDK's transport, so the retry rules exist once in each language.
"""
