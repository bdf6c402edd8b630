// Prints the public declarations of a built package, for sdks/released/pins.py. The argument is its index.d.ts.

import ts from "typescript";

const entry = process.argv[2];
// Types are compared as they are written, so the standard library need not be loaded.
const program = ts.createProgram([entry], { module: ts.ModuleKind.NodeNext, noLib: true, types: [] });
const checker = program.getTypeChecker();
const declarations = {};

/** A type on one line, without comments. Semicolons go because they separate the facts of a pin. */
function text(node) {
  const code = node.getText().replace(/\/\*.*?\*\//gs, "");
  const line = code.replace(/\s+/g, " ").replaceAll("; }", " }").replaceAll(";", ",");
  return line.replace(/Schemas\["(\w+)"\]/g, "Schemas.$1");
}

function member(node, prefix = "") {
  return { name: prefix + node.name.getText(), type: text(node.type), required: !node.questionToken };
}

function describeFunction(name, node) {
  const parameters = node.parameters.flatMap((parameter, position) => {
    const whole = member(parameter, `${position}:`);
    if (!ts.isTypeLiteralNode(parameter.type)) return whole;
    return [{ ...whole, type: "object" }, ...parameter.type.members.map((one) => member(one, `${whole.name}.`))];
  });
  declarations[name] = { parameters, returns: node.type ? text(node.type) : "this" };
}

/** The public members of a class, an interface or an object type, with the inherited ones. */
function membersOf(node) {
  const members = checker.getTypeAtLocation(node).getProperties().map((symbol) => symbol.valueDeclaration);
  const isHidden = (one) => ts.getCombinedModifierFlags(one) & ts.ModifierFlags.NonPublicAccessibilityModifier;
  return members.filter((one) => !ts.isPrivateIdentifier(one.name) && !isHidden(one));
}

function describeObject(name, node, facts = []) {
  const members = membersOf(node);
  declarations[name] = { facts, fields: members.filter((one) => !ts.isFunctionLike(one)).map((one) => member(one)) };
  for (const method of members.filter(ts.isFunctionLike)) describeFunction(`${name}.${method.name.text}`, method);
}

function describeType(name, node) {
  // An empty schema may gain optional fields.
  if (text(node) === "Record<string, never>") declarations[name] = {};
  else if (ts.isTypeLiteralNode(node) && node.members.every(ts.isPropertySignature)) describeObject(name, node);
  else declarations[name] = { facts: (ts.isUnionTypeNode(node) ? node.types : [node]).map(text) };
}

function describeClass(name, node, symbol) {
  const base = node.heritageClauses?.[0].types[0].getText();
  describeObject(name, node, base?.endsWith("Error") ? [`extends ${base}`] : []);
  const [{ declaration }] = checker.getTypeOfSymbol(symbol).getConstructSignatures();
  if (declaration) describeFunction(`${name}.constructor`, declaration);
}

for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(entry)))) {
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  const [name, node] = [exported.name, symbol.declarations[0]];
  if (name === "Schemas") membersOf(node).forEach((one) => describeType(`Schemas.${one.name.text}`, one.type));
  else if (ts.isFunctionDeclaration(node)) describeFunction(name, node);
  else if (ts.isClassDeclaration(node)) describeClass(name, node, symbol);
  else if (ts.isInterfaceDeclaration(node)) describeObject(name, node);
  else describeType(name, node.type ?? node.initializer);
  if (symbol.flags & ts.SymbolFlags.Value && !ts.isTypeOnlyExportDeclaration(exported.declarations[0])) {
    (declarations[name].facts ??= []).push("value");
  }
}
console.log(JSON.stringify(declarations));
