import { Command } from '@commander-js/extra-typings';
import { readReport, reportLines } from '@app/backup';
import {
  type ClusterConnection,
  detailLines,
  healthOf,
  lastBackupLine,
  lastBackupOf,
  localLines,
  problemLines,
  problemsOf,
  productionLines,
  readMembers,
  stopVerdict,
  surveyCluster,
  survivalVerdict,
  verdictLines,
  waitForVerdict,
} from '@app/cluster-admin';
import { readDuration } from '@app/terminal';
import type { Context } from '../context.js';
import { connect, jsonOption, report, withClusterOptions } from '../options.js';

export const status = (context: Context) =>
  withClusterOptions(new Command('status'))
    .summary('show the processes of a cluster, and whether it survives the loss of a zone')
    .description(
      'Lists the store nodes and gateways, and shows the membership, the last backup and any problems. Exits with 0 if the ' +
        'cluster can currently survive the loss that it was created for, such as the loss of a zone. Exits with 1 if it ' +
        'cannot, or if the result is unknown.',
    )
    .option('--wait <duration>', 'wait up to this long for a positive verdict, such as 5m')
    .addOption(jsonOption())
    .action(async (options) => {
      const waitMs = waitMsOf(options.wait);
      const cluster = await connect(options, context);
      const { verdict, result, lines } = await waitForVerdict(() => readStatus(cluster), waitMs, context.output);
      report(context, options.json, result, lines);
      if (!verdict.ok) context.exitCode = 1;
    });

export const okToStop = (context: Context) =>
  withClusterOptions(new Command('ok-to-stop'))
    .summary('check that the cluster would keep its quorums without some processes')
    .description(
      'Exits with 0 only if every list would keep its read and write quorums, and a gateway would remain ready, without these ' +
        'processes. A restarted store node counts toward a quorum only after it has caught up. The command stops nothing.',
    )
    .argument('<target...>', 'zones, store nodes or gateways')
    .option('--wait <duration>', 'wait up to this long until it is safe, such as 5m')
    .addOption(jsonOption())
    .action(async (targets, options) => {
      const waitMs = waitMsOf(options.wait);
      const cluster = await connect(options, context);
      const check = async () => ({ verdict: stopVerdict(await surveyCluster(cluster), targets) });
      const { verdict } = await waitForVerdict(check, waitMs, context.output);
      report(context, options.json, verdict, verdictLines(verdict));
      if (!verdict.ok) context.exitCode = 1;
    });

const waitMsOf = (wait: string | undefined): number => (wait === undefined ? 0 : readDuration('--wait', wait));

/** Sends all requests at once, so that a zone that drops packets costs only one timeout. */
async function readStatus(cluster: ClusterConnection) {
  const [survey, members] = await Promise.all([surveyCluster(cluster), readMembers(cluster).catch(() => null)]);
  const verdict = survivalVerdict(survey);
  const problems = problemsOf(survey);
  const lastBackupMs = lastBackupOf(survey);
  const backups = cluster.dataDirectory === null ? {} : readReport(cluster.dataDirectory);
  const result = {
    ...survey.record,
    ...(problems.length > 0 && { problems }),
    ...(Object.keys(backups).length > 0 && { backups }),
    health: healthOf(survey),
    lastBackupMs,
    verdict,
  };
  const lines = [
    ...(cluster.dataDirectory === null ? productionLines(survey) : localLines(survey)),
    ...detailLines(survey, members),
    ...(lastBackupMs === undefined ? [] : [lastBackupLine(lastBackupMs, Date.now())]),
    ...reportLines(backups, Date.now()),
    ...problemLines(problems).filter((line) => !verdict.findings.some(({ detail }) => detail === line)),
    ...verdictLines(verdict, 'verdict: '),
  ];
  return { verdict, result, lines };
}
