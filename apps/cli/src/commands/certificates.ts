import { existsSync } from 'node:fs';
import { Command } from '@commander-js/extra-typings';
import { makeCertificates } from '@app/certificates';
import { localPath } from '@app/environment';
import { CommandError, tableOf, UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { jsonOption, report } from '../options.js';

export const certificates = (context: Context) =>
  new Command('certificates')
    .summary('issue and renew TLS certificates')
    .description(
      'Issues the certificate files of a deployment that is configured by variables, and renews those that are about to expire. Hosts manage their own certificates.',
    )
    .argument('[processes...]', 'processes that need a certificate, as ROLE/NAME: store/a1 gateway/gateway-a')
    .option('--cluster <id>', 'the TRIPTYCH_CLUSTER_ID of the deployment; required the first time')
    .option('--dir <dir>', 'directory of the certificates and the signing key', 'certificates')
    .option('--days <n>', 'validity of new certificates, 1 to 3650 days', readDays, 365)
    .option('--renew', 'renew all certificates now')
    .addOption(jsonOption())
    .action((names, { cluster, dir, days, renew = false, json }) => {
      const directory = localPath(dir, '--dir');
      if (names.length === 0 && cluster === undefined && !existsSync(directory))
        throw new UsageError(
          `there are no certificate files in ${directory}. Hosts renew their own certificates, and triptych rotate ca renews them ` +
            'now. To issue files, add --cluster and the processes, such as store/a1',
        );
      const request = { directory, processes: names.map(readProcess), nowMs: Date.now(), days, renewAll: renew };
      const issued = issue({ ...request, ...(cluster && { clusterId: cluster }) });
      if (issued.length === 0) throw new UsageError('name the processes that need a certificate, such as store/a1');
      const rows = issued.map((one) => [one.process, one.change, `valid until ${one.validUntil.toISOString().slice(0, 10)}`]);
      report(context, json, issued, [
        ...tableOf(rows),
        `Copy each process's folder from ${directory} to its host, and point TRIPTYCH_TLS_DIR at it. Keep ca.key here.`,
      ]);
    });

function readDays(text: string): number {
  const days = Number(text);
  if (Number.isInteger(days) && days >= 1 && days <= 3650) return days;
  throw new UsageError(`--days is ${JSON.stringify(text)}: expected a whole number from 1 to 3650`);
}

function readProcess(text: string): { readonly role: string; readonly name: string } {
  const [role = '', name = '', ...rest] = text.split('/');
  if (rest.length === 0) return { role, name };
  throw new UsageError(`${JSON.stringify(text)} is not a valid process: expected ROLE/NAME, such as store/a1`);
}

const issue: typeof makeCertificates = (request) => {
  try {
    return makeCertificates(request);
  } catch (error) {
    // System errors, such as a read-only directory, have a code.
    throw error instanceof Error && 'code' in error ? new CommandError(error.message, { cause: error }) : error;
  }
};
