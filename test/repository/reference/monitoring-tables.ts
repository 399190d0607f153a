/**
 * The tables of docs/reference/monitoring.md. Metrics are read from the calls that write them, because a scrape shows only the
 * metrics and labels that currently have samples.
 */
import { load } from 'js-yaml';
import ts from 'typescript';
import { filesBelow, readSource } from '../source-tree.js';
import { code, nodesIn, parse, tableOf, type Tables } from './generated-tables.js';

interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  /** Absent in a recording rule. */
  readonly labels?: { readonly severity: string };
  readonly annotations: { readonly summary: string };
}

const FOLDERS = {
  Gateways: ['libs/nest/src/admin'],
  'Store nodes': ['apps/favorites-service/src/admin'],
  'Gateways and store nodes': ['libs/observability/metrics', 'apps/server/src/workers'],
  Backups: ['libs/data-tools/backup/create'],
};
/** The methods of MetricsText. */
const TYPES: Readonly<Record<string, string>> = { counter: 'counter', gauge: 'gauge', latencies: 'histogram' };

export function monitoringTables(): Tables {
  const { groups } = load(readSource('monitoring/alerts.yml').text) as { groups: { rules: AlertRule[] }[] };
  const tickets = groups.flatMap(({ rules }) => rules).filter(({ labels }) => labels?.severity === 'ticket');
  const sections = Object.entries(FOLDERS).map(([title, folders]) => {
    const files = folders.flatMap((folder) => filesBelow(folder)).filter((file) => /-(metrics|report)\.ts$/.test(file));
    const rows = files.flatMap(metricsIn).sort(([a], [b]) => (a! < b! ? -1 : 1));
    return `### ${title}\n\n${tableOf(['Metric', 'Type', 'Labels', 'Meaning'], rows)}`;
  });
  return { tickets: tableOf(['Alert', 'After', 'Cause'], tickets.map(cellsOf)), metrics: sections.join('\n\n') };
}

function cellsOf({ alert, expr, for: after = '', annotations }: AlertRule): string[] {
  const kinds = /kind=~"(.+?)"/.exec(expr)?.[1]!.split('|');
  const summary = annotations.summary.replace(/{{ \$(?:labels\.)?(\w+).*?}}/g, (_, name: string) => code(name.toUpperCase()));
  return [code(alert), after, `${summary}${kinds ? `: ${code(...kinds)}` : ''}.`];
}

function metricsIn(file: string): string[][] {
  return nodesIn(parse(file), ts.isCallExpression).flatMap(({ expression, arguments: [name, help, samples] }) => {
    if (!ts.isPropertyAccessExpression(expression) || !Object.hasOwn(TYPES, expression.name.text)) return [];
    if (!ts.isStringLiteral(name!) || !ts.isStringLiteral(help!))
      throw new Error(`${file}: a metric needs a literal name and help text`);
    return [[code(name.text), TYPES[expression.name.text]!, code(...labelsOf(samples!)), help.text]];
  });
}

/** Looks for `[{ ... }, value]` and `labels: { ... }` in the samples, and wherever the local variables that they use are filled. */
function labelsOf(samples: ts.Node): Set<string> {
  // A property or a sum is a single number, whatever it is computed from.
  if (ts.isPropertyAccessExpression(samples) || /^\w+\.reduce\(/.test(samples.getText())) return new Set();
  const scope = ts.findAncestor(samples, ts.isFunctionLike)!;
  const used = nodesIn(samples, ts.isIdentifier).map(({ text }) => text);
  const declarations = nodesIn(scope, ts.isVariableDeclaration).filter(({ name }) => used.includes(name.getText()));
  const pushes = nodesIn(scope, ts.isCallExpression).filter(({ expression }) => expression.getText() === `${used[0]}.push`);
  const labels = [...declarations, ...pushes, samples]
    .flatMap((node) => nodesIn(node, ts.isObjectLiteralExpression))
    .filter(({ parent }) => ts.isArrayLiteralExpression(parent) || parent.getText().startsWith('labels:'));
  return new Set(
    labels.flatMap((one) => nodesIn(one, ts.isObjectLiteralElementLike)).flatMap(({ name }) => name?.getText() ?? []),
  );
}
