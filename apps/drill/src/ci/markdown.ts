/** Writes a summary in GitHub Flavored Markdown. */
import { releasesText } from '../report/drill-environment.js';
import { repeatText } from '../report/repeat-command.js';
import type { Check, Suite } from './suite.js';

const SIGNS = { passed: '✅', failed: '❌', 'not measured': '⚠️', interrupted: '⚠️', 'not run': '⚠️' };
const RESULTS = { pass: 'pass', missed: '❌ missed', open: '⚠️ not measured' };

export function markdownOf(suites: readonly Suite[]): string {
  const environment = suites.find((suite) => suite.environment)?.environment;
  const overview = suites.map(({ name, outcome, checks }) => [name, `${SIGNS[outcome]} ${outcome}`, goalsMet(checks)]);
  const blocks = [
    ...(suites.length > 1 ? ['## Drills', tableOf([['drill', 'outcome', 'goals met'], ...overview])] : []),
    ...suites.flatMap((suite) => sectionOf(suite, suites.length > 1 ? '###' : '##')),
    ...(environment === undefined
      ? []
      : [text(releasesText(environment)), folded('Repeat this run', codeBlock(repeatText(environment)))]),
  ];
  return `\n${blocks.join('\n\n')}\n`;
}

function sectionOf({ name, outcome, paragraph, reasons, checks, tables = [] }: Suite, heading: string): string[] {
  const unmet = checks.filter(({ result }) => result !== 'pass');
  return [
    `${heading} ${SIGNS[outcome]} ${text(name)}: ${outcome}`,
    ...(paragraph === undefined ? [] : [text(paragraph)]),
    reasons.map((reason) => `- ${text(reason)}`).join('\n'),
    ...(unmet.length === 0 ? [] : [checkTable(unmet)]),
    ...(checks.length === 0 ? [] : [folded(`Goals met: ${goalsMet(checks)}`, checkTable(checks))]),
    ...tables.map(({ title, rows }) => folded(title, tableOf(rows))),
  ];
}

const goalsMet = (checks: readonly Check[]): string =>
  checks.length === 0 ? '-' : `${checks.filter(({ result }) => result === 'pass').length} of ${checks.length}`;

const checkTable = (checks: readonly Check[]): string =>
  tableOf([
    ['goal', 'measured', 'target', 'result'],
    ...checks.map(({ name, measured, target, result, reason }) => [
      name,
      measured,
      target,
      reason ? `${RESULTS[result]}, because ${reason}` : RESULTS[result],
    ]),
  ]);

const tableOf = ([head = [], ...rows]: readonly (readonly string[])[]): string =>
  [head.map(text), head.map(() => '---'), ...rows.map((row) => row.map(text))]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');

/** @param title not escaped */
const folded = (title: string, block: string): string => `<details><summary>${title}</summary>\n\n${block}\n\n</details>`;

function codeBlock(code: string): string {
  const fence = '`'.repeat((code.match(/`+/g) ?? []).reduce((longest, run) => Math.max(longest, run.length + 1), 3));
  return `${fence}sh\n${code}\n${fence}`;
}

/** Keeps text on one line, and escapes whatever could start markup, a link, an emoji or a list. */
const text = (plain: string): string =>
  plain
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim()
    .replace(/[\\`*_[\]<>|~&$#@]|:(?=\S)|(?<=www)\.|^[-+]|(?<=^\d+)[.)](?= |$)/gi, '\\$&');
