import { Command } from '@commander-js/extra-typings';
import { readReport, reportLines } from '@app/backup';
import { connectCluster, describeCluster, problemLines, readProblems } from '@app/cluster-admin';
import type { Context } from '../context.js';
import { dataOption, jsonOption, report } from '../options.js';

export const status = (context: Context) =>
  new Command('status')
    .summary('show the processes and health of a cluster')
    .description('Lists the processes of a running local cluster, and shows its membership, its backups and any problems.')
    .addOption(dataOption())
    .addOption(jsonOption())
    .action(async ({ data, json }) => {
      const cluster = connectCluster(data, context.environment);
      const record = await cluster.status();
      const problems = await readProblems(cluster);
      const backups = cluster.dataDirectory === null ? {} : readReport(cluster.dataDirectory);
      const result = { ...record, ...(problems.length > 0 && { problems }), ...(Object.keys(backups).length > 0 && { backups }) };
      const details = json ? [] : await describeCluster(cluster);
      report(context, json, result, [...details, ...reportLines(backups, Date.now()), ...problemLines(problems)]);
    });
