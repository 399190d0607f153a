/** The fields of the JSON files that users write, from the comments and the defaults in their zod schemas. */
import ts from 'typescript';
import { code, commentOf, constantIn, nodesIn, requiredCommentOf, tableOf, type Tables } from './generated-tables.js';

const SCRIPT = 'apps/drill/src/script/drill-script.ts';
const DNS_FILE = 'libs/cluster/dns/dns-file.ts';

export const dnsTables = (): Tables => ({
  'fields of the file': fieldTable(constantIn(DNS_FILE, 'DnsFile')),
  'fields of a provider': fieldTable(constantIn(DNS_FILE, 'Provider')),
});

export function drillScriptTables(): Tables {
  const { elements } = nodesIn(constantIn(SCRIPT, 'Fault'), ts.isArrayLiteralExpression)[0]!;
  const faults = new Map(elements.map((fault) => [nodesIn(fault, ts.isStringLiteral)[0]!.text, fault]));
  const rows = [...faults].map(([kind, fault]) => [code(kind), fieldsOfFault(fault), requiredCommentOf(fault)]);
  return {
    faults: tableOf(['`kind`', 'Fields', 'Effect'], rows),
    'fields of commands': fieldTable(faults.get('exec')!, constantIn(SCRIPT, 'declared')),
    'fields of a service fault': fieldTable(faults.get('service')!),
    'fields of a route': fieldTable(constantIn('apps/drill/src/load/own-routes.ts', 'Route')),
    'fields of expect': fieldTable(constantIn('apps/drill/src/load/own-routes.ts', 'Expect')),
    'fields of readBack': fieldTable(constantIn('apps/drill/src/load/own-routes.ts', 'ReadBack')),
  };
}

function fieldsOfFault(fault: ts.Node): string {
  const [, ...fields] = nodesIn(fault, ts.isObjectLiteralExpression)[0]!.properties;
  if (fields.some((field) => ts.isSpreadAssignment(field) || commentOf(field) !== '')) return 'See below.';
  return fields.map((field) => code(field.name!.getText()) + (defaultOf(field) && ` (default ${defaultOf(field)})`)).join(', ');
}

function fieldTable(...schemas: readonly ts.Node[]): string {
  const fields = schemas.flatMap((schema) => nodesIn(schema, ts.isPropertyAssignment)).filter((field) => commentOf(field) !== '');
  const rows = fields.map((field) => [code(field.name.getText()), defaultOf(field), commentOf(field)]);
  return tableOf(['Field', 'Default', 'Meaning'], rows);
}

function defaultOf(field: ts.Node): string {
  const [, value] = /\.default\('?([^')]+)'?\)$/.exec(field.getText()) ?? [];
  return value === undefined ? '' : code(value);
}
