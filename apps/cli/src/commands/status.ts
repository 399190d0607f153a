import { Command } from '@commander-js/extra-typings';
import { readSchedule, reportLines, retentionLines } from '@app/backup';
import {
  cacheLines,
  cacheStatusOf,
  type ClusterChoice,
  type ClusterConnection,
  detailLines,
  followerLine,
  followerStatusOf,
  healthOf,
  lastBackupLine,
  lastBackupOf,
  openByMistake,
  openCluster,
  pendingOf,
  problemLines,
  problemsOf,
  readMembers,
  readRegions,
  regionLines,
  regionStatusOf,
  type StatusReport,
  stopVerdict,
  surveyCluster,
  survivalVerdict,
  trustedGateways,
  usageLines,
  usageStatusOf,
  type Verdict,
  verdictLines,
  waitForVerdict,
} from '@app/cluster-admin';
import { RESTORE_PENDING } from '@app/cluster-agent';
import { readDuration } from '@app/terminal';
import type { Context } from '../context.js';
import { connect, jsonOption, report, withClusterOptions } from '../options.js';
import { earlierApplications } from './earlier-applications.js';

const SCHEDULE_TIMEOUT_MS = 2_000;

export const status = (context: Context) =>
  withClusterOptions(new Command('status'))
    .summary('show the processes of a cluster, and whether it survives the loss of a zone')
    .description(
      'Lists the store nodes and gateways, and shows the membership, the usage of each application and list, the cache, the last backup and any problems. Exits ' +
        'with 0 if the cluster can currently survive the loss that it was created for, such as the loss of a zone. ' +
        'Exits with 1 if it cannot, if the result is unknown, or if a gateway lacks the access control that others have.',
    )
    .option(
      '--wait <duration>',
      'wait up to this long, such as 5m, for a positive verdict and any membership change, or exit with 1',
    )
    .addOption(jsonOption())
    .action(async (options) => {
      const { verdict, result, lines, pending, open } = await checkCluster(options, context, readStatus);
      report(context, options.json, result, lines);
      if (!verdict.ok || open.length > 0 || (options.wait !== undefined && pending !== undefined)) context.exitCode = 1;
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
      const { verdict } = await checkCluster(options, context, async (cluster) => ({
        verdict: stopVerdict(await surveyCluster(cluster), targets),
      }));
      report(context, options.json, verdict, verdictLines(verdict));
      if (!verdict.ok) context.exitCode = 1;
    });

/** Runs `check` once, or with `--wait` until its verdict is positive. */
async function checkCluster<T extends { readonly verdict: Verdict }>(
  { wait, ...choice }: ClusterChoice & { readonly wait?: string },
  context: Context,
  check: (cluster: ClusterConnection) => Promise<T>,
): Promise<T> {
  const waitMs = wait === undefined ? 0 : readDuration('--wait', wait);
  let cluster = await connect(choice, context);
  const attempt = (): Promise<T> =>
    check(cluster).catch(async (error: unknown) => {
      // A host that is starting for the first time may not have written its credential yet.
      cluster = await openCluster(choice, context.environment);
      throw error;
    });
  return waitForVerdict(attempt, waitMs, context.output);
}

const RESTORE_ADVICE =
  'the cluster awaits a restore: unless one is running, run triptych restore --from BACKUP, or triptych restore --cancel to serve empty lists';

/** Sends all requests at once, so that a zone that drops packets costs only one timeout. */
async function readStatus(cluster: ClusterConnection) {
  const [survey, members, view, scheduled] = await Promise.all([
    surveyCluster(cluster),
    readMembers(cluster).catch(() => null),
    readRegions(cluster),
    readSchedule(cluster, SCHEDULE_TIMEOUT_MS).catch(() => null),
  ]);
  const verdict = survivalVerdict(survey);
  const problems = [...problemsOf(survey), ...(await earlierApplications(cluster, survey))];
  const open = openByMistake(survey);
  // Nodes that have lost their stores no longer know of the last backup.
  const recordedMs = lastBackupOf(survey);
  const lastBackupMs = recordedMs === null ? (scheduled?.lastRun?.coveredMs ?? null) : recordedMs;
  const backups = cluster.recordedBackups();
  const reports = trustedGateways(survey.record.processes).map(({ name }) => survey.gateways.get(name) ?? null);
  const regions = view && regionStatusOf(view, reports);
  const regionSummary = regions === null ? [] : regionLines(regions);
  const cache = cacheStatusOf(survey);
  const usage = usageStatusOf(survey);
  const followers = followerStatusOf(survey);
  const result: StatusReport = {
    ...survey.record,
    ...(problems.length > 0 && { problems }),
    ...(Object.keys(backups).length > 0 && { backups }),
    ...(regions !== null && regionSummary.length > 0 && { regions }),
    ...(cache && { cache }),
    ...(usage && { usage }),
    ...(followers.length > 0 && { followers }),
    health: healthOf(survey),
    lastBackupMs,
    verdict,
  };
  const lines = [
    ...cluster.processLines(survey),
    ...detailLines(survey, members),
    ...regionSummary,
    ...(usage === null ? [] : usageLines(usage)),
    ...followers.map(followerLine),
    ...(cache?.zones.flatMap(cacheLines) ?? []),
    ...(lastBackupMs === undefined ? [] : [lastBackupLine(lastBackupMs, Date.now())]),
    ...reportLines(backups, Date.now()),
    ...(reports.some((one) => one?.notReadyReason === RESTORE_PENDING) ? [RESTORE_ADVICE] : []),
    ...retentionLines(scheduled?.schedule ?? null),
    ...problemLines(problems).filter((line) => !verdict.findings.some(({ detail }) => detail === line)),
    ...verdictLines(verdict, 'verdict: '),
    ...(open.length === 0 ? [] : [`access control is missing on ${open.join(', ')}: turn it on, or set TRIPTYCH_AUTH=off there`]),
  ];
  // Until the workers of a new cluster have joined, it would reject other membership changes.
  return { verdict, result, lines, open, pending: pendingOf(survey) };
}
