import type { DrillReport } from '../report/drill-report.js';
import { answerTexts, measuredText } from '../report/report-table.js';
import type { Suite } from './suite.js';

const ROWS_SHOWN = 10;
const VIOLATION_LENGTH = 300;

export function suiteOfDrill(report: DrillReport): Suite {
  const { drill, about, outcome, goals, violations, failures, faultsOfTheDrill, environment, script, load } = report;
  const { promises, service } = answerTexts(report);
  const failed = failures.slice(0, ROWS_SHOWN).map(({ who, kind, said, count }) => [who, kind, said, String(count)]);
  return {
    name: drill,
    outcome,
    reasons: [
      `Guarantees: ${promises}`,
      `Service: ${service}`,
      ...violations.slice(0, ROWS_SHOWN).map(({ rule, what }) => `Violated: ${rule}: ${what.slice(0, VIOLATION_LENGTH)}`),
      ...faultsOfTheDrill.map((gap) => `Not measured: ${gap}`),
      ...(report.notChecked?.length ? [`Not checked: ${report.notChecked.join(', ')}`] : []),
      ...(report.notes ?? []).map((note) => `Note: ${note}`),
      ...(about === '' ? [] : [`Fault: ${about}`]),
      `Load: ${Math.round(load.ratePerS)} requests per second`,
    ],
    checks: goals.map((goal) => {
      const { figure: name, result, target, reason } = goal;
      return { name, result, target, reason, measured: measuredText(goal) };
    }),
    tables:
      failed.length === 0
        ? []
        : [{ title: 'Failed operations', rows: [['client', 'operation', 'last response', 'count'], ...failed] }],
    durationS: script.durationS,
    environment,
  };
}
