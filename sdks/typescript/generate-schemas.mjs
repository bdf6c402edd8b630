// Reads an OpenAPI document on standard input, and prints the types of its schemas. Run by sdks/generate.
import { json } from "node:stream/consumers";

import openapiTS, { astToString } from "openapi-typescript";
import ts from "typescript";

const bigint = ts.factory.createKeywordTypeNode(ts.SyntaxKind.BigIntKeyword);
const nullType = ts.factory.createLiteralTypeNode(ts.factory.createNull());

/** The SDK decodes every integer as a `bigint`. */
function transform({ type }) {
  const types = [type].flat();
  if (!types.includes("integer")) return undefined;
  return types.includes("null") ? ts.factory.createUnionTypeNode([bigint, nullType]) : bigint;
}

const nodes = await openapiTS(await json(process.stdin), { transform, silent: true });
const components = nodes.find((node) => node.name?.text === "components");
const { members } = components.members.find((member) => member.name.text === "schemas").type;
const exported = [ts.factory.createModifier(ts.SyntaxKind.ExportKeyword)];
const schemas = ts.factory.createInterfaceDeclaration(exported, "Schemas", undefined, undefined, members);
const text = astToString([schemas])
  // Editors show plain text best, and the other tags only repeat the type.
  .replaceAll("@description ", "")
  .replace(/^ *(\/\*)?\* @(enum|constant)\b.*\n/gm, "");
process.stdout.write(text.replaceAll('components["schemas"]', "Schemas").replaceAll("    ", "  "));
