/** The tables of docs/reference/errors.md. The comment of an error code has the form "CAUSE Action: ACTION". */
import { type ErrorCode, ERRORS } from '@app/contracts';
import { PROBLEMS } from '@app/http';
import ts from 'typescript';
import { code, constantIn, nodesIn, requiredCommentOf, tableOf, type Tables } from './generated-tables.js';

const entriesOf = (file: string, name: string): readonly ts.ObjectLiteralElementLike[] =>
  nodesIn(constantIn(`libs/contracts/src/${file}`, name), ts.isObjectLiteralExpression)[0]!.properties;

export function errorTables(): Tables {
  const sections = Map.groupBy(entriesOf('errors.ts', 'ERRORS'), (entry) => sectionOf(codeOf(entry)));
  const header = ['Code', 'Cause', 'Applied', 'Breaker', 'HTTP', 'Action'];
  const reasons = entriesOf('reason-codes.ts', 'REASON_CODES').map((entry) => [
    requiredCommentOf(entry),
    code(...nodesIn(entry, ts.isStringLiteral).map(({ text }) => text)),
  ]);
  return {
    errors: [...sections].map(([title, entries]) => `## ${title}\n\n${tableOf(header, entries.map(cellsOf))}`).join('\n\n'),
    'reason codes': tableOf(['Subject', 'Reason codes'], reasons),
  };
}

const codeOf = (entry: ts.ObjectLiteralElementLike): ErrorCode => entry.name!.getText() as ErrorCode;

function sectionOf(name: ErrorCode): string {
  if (name.startsWith('WIRE_')) return 'Connection errors';
  if (name.startsWith('SERVICE_')) return 'Service errors';
  if (ERRORS[name].about === 'request') return 'Invalid requests';
  return /^(STORE|WATCH|INDEX)_/.test(name) ? 'Store errors' : 'Gateway errors';
}

function cellsOf(entry: ts.ObjectLiteralElementLike): string[] {
  const name = codeOf(entry);
  const [cause, action] = requiredCommentOf(entry).split(' Action: ');
  if (action === undefined) throw new Error(`the comment of ${name} must end with "Action: " and what the caller should do`);
  return [code(name), cause!, ERRORS[name].applied, ERRORS[name].breaker, String(PROBLEMS[name].status), action];
}
