import type { DrillReport } from '../report/drill-report.js';
import { answerTexts, measuredText, violationText, whyOpen } from '../report/report-table.js';
import { paragraphOf } from '../report/summary.js';
import type { Suite } from './suite.js';

const ROWS_SHOWN = 10;

export function suiteOfDrill(report: DrillReport): Suite {
  const { drill, about, outcome, goals, violations, failures, faultsOfTheDrill, environment, script, load } = report;
  const { promises, service } = answerTexts(report);
  const failed = failures.slice(0, ROWS_SHOWN).map(({ who, kind, said, count }) => [who, kind, said, String(count)]);
  return {
    name: drill,
    outcome,
    paragraph: report.summary && paragraphOf(report.summary, report.outcome),
    reasons: [
      `Guarantees: ${promises}`,
      `Service: ${service}`,
      ...violations.slice(0, ROWS_SHOWN).map((one) => `Violated: ${violationText(one)}`),
      ...(report.leftBehind ?? []).map((problem) => `Cleanup failed: ${problem}`),
      ...faultsOfTheDrill.map((gap) => `Not measured: ${gap}`),
      ...(report.notChecked?.length ? [`Not checked: ${report.notChecked.join(', ')}`] : []),
      ...(report.notes ?? []).map((note) => `Note: ${note}`),
      ...(about === '' ? [] : [`Fault: ${about}`]),
      `Load: ${Math.round(load.ratePerS)} requests per second`,
    ],
    checks: goals.map((goal) => {
      const { figure: name, result, target } = goal;
      return { name, result, target, reason: whyOpen(goal), measured: measuredText(goal) };
    }),
    tables:
      failed.length === 0
        ? []
        : [{ title: 'Failed operations', rows: [['client', 'operation', 'last response', 'count'], ...failed] }],
    durationS: script.durationS,
    environment,
  };
}
