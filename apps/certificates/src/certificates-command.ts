/** `npm run certificates -- ROLE/NAME ...`: makes and renews the certificates of a cluster on several machines. */
import { parseArgs } from 'node:util';
import { makeCertificates } from '@app/certificates';
import { CommandError, commandTo } from '@app/terminal';
import { localPath } from '@app/environment';

const USAGE = `usage: ${commandTo('certificates', '[options] ROLE/NAME ...')}
  store/a1 gateway/gateway-a ...   processes that need a certificate; those that have one are renewed when it is due
  --cluster ID                     TRIPTYCH_CLUSTER_ID of the cluster; needed the first time
  --dir DIR                        where the certificates and the key that signs them are kept; default: certificates
  --days N                         how long new certificates are valid; default: 365
  --renew                          renews all certificates now`;

/** @throws CommandError, ConfigurationError */
export function runCommand(words: readonly string[], nowMs: number, print: (line: string) => void): void {
  const { positionals, values } = parse(words);
  if (values.help === true) return print(USAGE);
  const days = Number(values.days ?? 365);
  if (!Number.isInteger(days) || days < 1 || days > 3650)
    throw new CommandError(`--days is ${JSON.stringify(values.days)}: expected a whole number from 1 to 3650`);
  const processes = positionals.map((text) => {
    const [role = '', name = '', ...more] = text.split('/');
    if (more.length > 0)
      throw new CommandError(
        `${JSON.stringify(text)} is not a process: expected its role and name, such as store/a1 or gateway/gateway-a`,
      );
    return { role, name };
  });
  const directory = localPath(values.dir ?? 'certificates', '--dir');
  const made = makeCertificates({
    directory,
    ...(values.cluster && { clusterId: values.cluster }),
    processes,
    nowMs,
    days,
    renewAll: values.renew === true,
  });
  if (made.length === 0) throw new CommandError(USAGE);
  const widest = Math.max(...made.map(({ process }) => process.length));
  for (const { process, change, validUntil } of made)
    print(`${process.padEnd(widest)}  ${change.padEnd(7)}  valid until ${validUntil.toISOString().slice(0, 10)}`);
  print(`Copy the folder of each process from ${directory} to its machine, and set TRIPTYCH_TLS_DIR to it. Keep ca.key here.`);
}

function parse(words: readonly string[]) {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  try {
    return parseArgs({
      args: [...words],
      allowPositionals: true,
      options: { cluster: text, dir: text, days: text, renew: flag, help: { ...flag, short: 'h' } },
    });
  } catch (error) {
    throw new CommandError(`${(error as Error).message.split(/[.\n]/)[0]}\n${USAGE}`);
  }
}
