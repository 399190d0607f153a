/** Renders the signature or the members of one export, as they are written in the source. */
import ts from 'typescript';
import { row } from './openapi-schemas.js';

const printer = ts.createPrinter({ removeComments: true });
/** A longer type is a computation, which says less than the export's comment. */
const DEFINITION_MAX = 400;

const textOf = (node: ts.Node): string =>
  printer
    .printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
    .replace(/\s+/g, ' ')
    .replace(/readonly (?=\w+\??:)|;(?= })/g, '');
const code = (text: string): string => (text.includes('`') ? `\`\` ${text} \`\`` : `\`${text}\``);
const listOf = (nodes: readonly ts.Node[]): string => nodes.map(textOf).join(', ');

function signatureOf(name: string, { typeParameters, parameters, type }: ts.SignatureDeclaration): string {
  const written = parameters.map((one) => {
    const label = `${one.dotDotDotToken ? '...' : ''}${ts.isIdentifier(one.name) ? one.name.text : 'options'}`;
    return `${label}${one.questionToken || one.initializer ? '?' : ''}${one.type ? `: ${textOf(one.type)}` : ''}`;
  });
  return `${name}${typeParameters ? `<${listOf(typeParameters)}>` : ''}(${written.join(', ')})${type ? `: ${textOf(type)}` : ''}`;
}

/** Returns one signature for each overload of a function or method, and none for anything else. */
function signaturesOf(name: string, { declarations = [] }: ts.Symbol): string[] {
  const functions = declarations
    .map((node) => (ts.isVariableDeclaration(node) ? node.initializer : node))
    .filter((node): node is ts.SignatureDeclaration => ts.isFunctionLike(node) && !ts.isAccessor(node));
  const overloads = functions.filter((node) => !(node as ts.FunctionDeclaration).body);
  return (overloads.length > 0 ? overloads : functions).map((node) => code(signatureOf(name, node)));
}

function memberRows(type: ts.Type, prefix: string, checker: ts.TypeChecker): string[] {
  return checker.getPropertiesOfType(type).flatMap((member) => {
    const node = member.declarations?.[0] as ts.PropertySignature | undefined;
    if (node === undefined || node.getSourceFile().isDeclarationFile || /^(#|__|on(Module|Application))/.test(member.name))
      return [];
    if (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier) return [];
    if (member.getJsDocTags(checker).some((tag) => tag.name === 'internal')) return [];
    const name = `${prefix}${member.name}${member.flags & ts.SymbolFlags.Optional ? '?' : ''}`;
    const written = signaturesOf(name, member).join(' or ') || code(node.type ? `${name}: ${textOf(node.type)}` : name);
    const tags = member.getJsDocTags(checker).map(({ name: tag, text = [] }) => {
      const words = text.map((part) => (part.kind === 'parameterName' ? `\`${part.text}\`:` : part.text)).join('');
      return `${tag === 'param' ? '' : `${tag[0]!.toUpperCase()}${tag.slice(1)} `}${words.replace(/\.?$/, '.')}`;
    });
    return row(written, [ts.displayPartsToString(member.getDocumentationComment(checker)), ...tags].join(' ').trim());
  });
}

/** Returns '' if there is nothing to add to the export's summary. Inherited members are included. */
export function detailsOf(name: string, symbol: ts.Symbol, checker: ts.TypeChecker): string {
  if (!(symbol.flags & ts.SymbolFlags.Type)) return signaturesOf(name, symbol).join('\n\n');
  const type = checker.getDeclaredTypeOfSymbol(symbol);
  const rows = [
    ...(symbol.flags & ts.SymbolFlags.Class ? memberRows(checker.getTypeOfSymbol(symbol), 'static ', checker) : []),
    ...new Set((type.isUnion() ? type.types : [type]).flatMap((one) => memberRows(one, '', checker))),
  ];
  const alias = symbol.declarations?.find(ts.isTypeAliasDeclaration);
  const definition = alias && (type.isUnion() || rows.length === 0) ? textOf(alias.type) : '';
  return [
    definition && definition.length <= DEFINITION_MAX ? code(definition) : '',
    rows.length > 0 ? ['| Member | Description |', '|---|---|', ...rows].join('\n') : '',
  ]
    .filter(Boolean)
    .join('\n\n');
}
