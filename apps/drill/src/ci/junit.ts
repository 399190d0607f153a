/** Writes JUnit XML: one test suite for each drill, with a test case for its verdict and one for each goal. */
import { conditionsOf } from '../report/drill-environment.js';
import { repeatText } from '../report/repeat-command.js';
import type { Suite } from './suite.js';

interface TestCase {
  readonly name: string;
  /** The element that says why the case did not pass. */
  readonly problem: 'failure' | 'error' | 'skipped' | null;
  readonly message: string;
}

const OF_OUTCOME = {
  passed: null,
  failed: 'failure',
  'not measured': 'error',
  interrupted: 'error',
  'not run': 'error',
} as const;
const OF_RESULT = { pass: null, missed: 'failure', open: 'skipped' } as const;

export function junitOf(suites: readonly Suite[]): string {
  const attributes = attributesOf({ name: 'triptych drill', ...countsOf(suites.flatMap(casesOf)) });
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites${attributes}>`,
    ...suites.flatMap(linesOf),
    '</testsuites>\n',
  ].join('\n');
}

function casesOf({ outcome, reasons, checks }: Suite): TestCase[] {
  return [
    { name: 'verdict', problem: OF_OUTCOME[outcome], message: [outcome, ...reasons].join('\n') },
    ...checks.map(({ name, result, measured, target, reason }) => ({
      name: `${name} ${target}`,
      problem: OF_RESULT[result],
      message: reason ?? `measured ${measured}, expected ${target}`,
    })),
  ];
}

function linesOf(suite: Suite): string[] {
  const { name, environment, durationS = 0, paragraph, tables = [] } = suite;
  const cases = casesOf(suite);
  const timestamp = environment && { timestamp: environment.date.slice(0, 19) };
  const properties = environment === undefined ? [] : conditionsOf(environment);
  const output = [
    ...(paragraph === undefined ? [] : [paragraph, '']),
    ...tables.flatMap(({ title, rows }) => [title, ...rows.map((row) => row.join('\t')), '']),
    ...(environment === undefined ? [] : ['To repeat this run:', repeatText(environment)]),
  ];
  return [
    `  <testsuite${attributesOf({ name, ...countsOf(cases), time: durationS, ...timestamp })}>`,
    '    <properties>',
    ...properties.map(([key, value]) => `      <property${attributesOf({ name: key, value })}/>`),
    '    </properties>',
    ...cases.map(({ name: caseName, problem, message }, index) => {
      const attributes = attributesOf({ classname: `drill.${name}`, name: caseName, time: index === 0 ? durationS : 0 });
      const tag = problem ?? 'system-out';
      const summary = problem === null ? '' : attributesOf({ message: message.split('\n').slice(0, 4).join('; ') });
      return `    <testcase${attributes}><${tag}${summary}>${xmlText(message)}</${tag}></testcase>`;
    }),
    `    <system-out>${xmlText(output.join('\n'))}</system-out>`,
    '  </testsuite>',
  ];
}

function countsOf(cases: readonly TestCase[]): Record<string, number> {
  const count = (kind: TestCase['problem']): number => cases.filter(({ problem }) => problem === kind).length;
  return { tests: cases.length, failures: count('failure'), errors: count('error'), skipped: count('skipped') };
}

const attributesOf = (attributes: Readonly<Record<string, string | number>>): string =>
  Object.entries(attributes)
    .map(([name, value]) => ` ${name}="${xmlText(String(value))}"`)
    .join('');

/** XML 1.0 cannot represent most control characters or a lone surrogate, not even as a character reference. */
const xmlText = (text: string): string =>
  text
    .replace(/[^\t\n\r -\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, '\ufffd')
    .replace(/[&<>"]/g, (letter) => `&#${letter.charCodeAt(0)};`);
