// Prints the exported declarations of the built package in the given folder, one on each line.
const path = require("node:path");
const ts = require("typescript");

const folder = path.resolve(process.argv[2]);
const entries = Object.entries(require(path.join(folder, "package.json")).exports)
  .filter(([, files]) => files.types)
  .map(([name, files]) => [path.join("leasehold", name), path.join(folder, files.types)]);
const options = { module: ts.ModuleKind.NodeNext, lib: ["lib.es2023.d.ts", "lib.esnext.disposable.d.ts"], types: [] };
const program = ts.createProgram(entries.map(([, file]) => file), options);
const checker = program.getTypeChecker();
const printer = ts.createPrinter({ removeComments: true });

function text(node) {
  const printed = printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile());
  return printed.replace(/\s+/g, " ").replace(/^(export |declare )+|;$/g, "");
}

/** Includes inherited members, because their interface need not be exported. */
function members(node) {
  const inherited = checker.getPropertiesOfType(checker.getTypeAtLocation(node)).flatMap((each) => each.declarations);
  return [...new Set([...node.members, ...inherited])]
    .filter((member) => member.getSourceFile().fileName.startsWith(folder))
    .map(text)
    .filter((member) => !/^(#|private )/.test(member));
}

function lines(node) {
  if (ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node)) return [text(node).split(" {")[0], ...members(node)];
  const type = checker.getTypeAtLocation(node);
  if (!ts.isTypeAliasDeclaration(node) || !type.isUnion()) return [text(node)];
  const alternatives = node.type.types?.map(text) ?? type.types.map((each) => checker.typeToString(each));
  return [text(node).split(" = ")[0], ...alternatives.map((each) => `| ${each}`)];
}

for (const [name, file] of entries) {
  for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))) {
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    for (const line of symbol.declarations.flatMap(lines)) console.log(`${name}.${exported.name}: ${line}`);
  }
}
